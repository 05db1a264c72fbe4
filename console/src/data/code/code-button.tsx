import { useState } from 'preact/hooks';
import { session, settings } from '../../api/index.ts';
import { recall, remember } from '../../store.ts';
import { Button, CodeBlock, CopyButton, Dialog, ErrorNotice, Segmented } from '../../ui/index.ts';
import { type Language, type Request, snippetOf } from './snippets.ts';

const LANGUAGES = [
  ['cli', 'AWS CLI'],
  ['javascript', 'JavaScript'],
  ['python', 'Python'],
] as const;
const NEEDS: Readonly<Record<Language, string>> = {
  cli: 'For the AWS CLI in a POSIX shell. Binary values need its version 2.',
  javascript: 'Run npm install @aws-sdk/client-dynamodb, and save this as a .mjs file.',
  python: 'Run pip install boto3 first.',
};
const SHOWN_LENGTH_MAX = 20_000;
/** Linux takes no longer argument. */
const ARGUMENT_BYTES_MAX = 128 * 1024;

/** `request` may throw an error that says what is still missing. */
export function CodeButton(props: { request(): Request; disabled?: boolean }) {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <Button icon="code" disabled={props.disabled ?? false} onClick={() => setOpen(true)}>
        Copy as code
      </Button>
      {isOpen && <CodeDialog request={props.request} onClose={() => setOpen(false)} />}
    </>
  );
}

function CodeDialog({ request, onClose }: { request(): Request; onClose(): void }) {
  const [language, setLanguage] = useState<Language>(
    () => LANGUAGES.find(([one]) => one === recall('localStorage', 'language'))?.[0] ?? 'cli',
  );
  const { endpoint, requiresKeys } = settings();
  const region = session.value.signer?.region ?? 'local';
  let text: string;
  try {
    text = snippetOf(language, request(), { endpoint, region, requiresKeys });
  } catch (error) {
    return (
      <Dialog title="Copy as code" onClose={onClose}>
        <ErrorNotice error={error} />
      </Dialog>
    );
  }
  const isTooLong = language === 'cli' && new Blob([text]).size > ARGUMENT_BYTES_MAX;
  return (
    <Dialog title="Copy as code" wide footer={<CopyButton text={text} />} onClose={onClose}>
      <Segmented
        label="Language"
        options={LANGUAGES}
        value={language}
        onChange={(chosen) => {
          setLanguage(chosen);
          remember('localStorage', 'language', chosen);
        }}
      />
      <CodeBlock
        text={text.length > SHOWN_LENGTH_MAX ? `${text.slice(0, SHOWN_LENGTH_MAX)}…` : text}
      />
      <p class="field-hint">
        {NEEDS[language]}
        {requiresKeys && ' It takes the key from AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.'}
        {isTooLong && ' This request is too long for a command line: use one of the programs.'}
      </p>
    </Dialog>
  );
}
