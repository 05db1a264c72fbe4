import { useLayoutEffect, useRef } from 'preact/hooks';
import { ErrorState, Loading, useLoad } from '../../ui/index.ts';
import type { View, ViewOptions } from './view.ts';

/** An editor for code. The Tab key leaves it, as it leaves any other field. */
export function Editor(props: ViewOptions & { isLocked?: boolean }) {
  const { data: code, error } = useLoad(() => import('./view.ts'), []);
  const host = useRef<HTMLDivElement>(null);
  const view = useRef<View>(undefined);
  const latest = useRef(props);
  latest.current = props;
  useLayoutEffect(() => {
    if (!code || !host.current) return undefined;
    view.current = code.createView(host.current, {
      ...props,
      acceptsInput: () => !latest.current.isLocked,
      names: () => latest.current.names?.() ?? [],
      onChange: (value) => latest.current.onChange(value),
      onSubmit: () => latest.current.onSubmit(),
    });
    return view.current.destroy;
  }, [code]);
  useLayoutEffect(() => view.current?.show(props.value), [props.value]);
  if (error !== undefined) return <ErrorState error={error} retry={() => location.reload()} />;
  return (
    <div class={`editor editor-${props.language}`}>
      {code ? <div ref={host} /> : <Loading label="Loading the editor" />}
    </div>
  );
}
