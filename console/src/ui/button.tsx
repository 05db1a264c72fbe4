import type { ComponentChildren } from 'preact';
import { Icon, type IconName } from './icon.tsx';

export interface ButtonProps {
  readonly children?: ComponentChildren;
  readonly variant?: 'default' | 'primary' | 'danger' | 'quiet';
  readonly small?: boolean;
  readonly icon?: IconName;
  /** The accessible name, if the text is missing or does not say enough. */
  readonly label?: string;
  /** Makes it a link. */
  readonly href?: string;
  readonly type?: 'button' | 'submit';
  readonly disabled?: boolean;
  /** Shows a spinner and ignores clicks, but keeps the focus. */
  readonly busy?: boolean;
  readonly onClick?: () => void;
}

export function Button(props: ButtonProps) {
  const { children, variant = 'default', icon, label, href, busy, onClick } = props;
  const shared = {
    class: `button ${variant}${props.small ? ' small' : ''}${children ? '' : ' icon-only'}`,
    'aria-label': label,
    title: children ? undefined : label,
  };
  const mark = busy ? <span class="spinner" /> : icon && <Icon name={icon} />;
  if (href !== undefined) {
    return (
      <a {...shared} href={href}>
        {mark}
        {children}
      </a>
    );
  }
  return (
    <button
      {...shared}
      type={props.type ?? 'button'}
      disabled={props.disabled}
      aria-busy={busy}
      onClick={(event) => (busy ? event.preventDefault() : onClick?.())}
    >
      {mark}
      {children}
    </button>
  );
}
