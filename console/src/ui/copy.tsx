import { useState } from 'preact/hooks';
import { Button } from './button.tsx';

const CONFIRMED_MS = 2_000;

export function CopyButton({ text, label = 'Copy' }: { text: string; label?: string }) {
  const [outcome, setOutcome] = useState<'Copied' | 'Could not copy'>();
  const copy = async () => {
    setOutcome((await copyText(text)) ? 'Copied' : 'Could not copy');
    setTimeout(() => setOutcome(undefined), CONFIRMED_MS);
  };
  return (
    <Button icon={outcome === 'Copied' ? 'check' : 'copy'} onClick={() => void copy()}>
      {outcome ?? label}
    </Button>
  );
}

export function CodeBlock({ text }: { text: string }) {
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll it.
    <pre class="code-block" tabIndex={0}>
      {text}
    </pre>
  );
}

async function copyText(text: string): Promise<boolean> {
  try {
    await navigator.clipboard.writeText(text);
    return true;
  } catch {
    // A page from plain HTTP has no `navigator.clipboard`, and only the older command works there.
    const put = (event: ClipboardEvent) => {
      event.clipboardData?.setData('text/plain', text);
      event.preventDefault();
    };
    document.addEventListener('copy', put);
    // oxlint-disable-next-line typescript/no-deprecated
    const isCopied = document.execCommand('copy');
    document.removeEventListener('copy', put);
    return isCopied;
  }
}
