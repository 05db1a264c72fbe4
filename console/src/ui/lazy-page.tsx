import type { ComponentType } from 'preact';
import { useErrorBoundary } from 'preact/hooks';
import { Unreachable } from '../../../src/tools/client/portable.ts';
import { useLoad } from './hooks.ts';
import { Card, Page } from './layout.tsx';
import { ErrorState, Loading } from './states.tsx';

/** A page whose code is loaded when it is first shown. Without a title, it is a part of another page. */
export function LazyPage<Props extends object>(given: {
  title?: string;
  load(): Promise<ComponentType<Props>>;
  props: Props;
}) {
  const { data, error } = useLoad(async () => ({ Content: await given.load() }), []);
  const [crash] = useErrorBoundary((thrown) => reportError(thrown)) as [unknown, unknown];
  if (data && !crash) return <data.Content {...given.props} />;
  // A browser does not try a failed module again, and an upgraded node has other files.
  const missing = new Unreachable('This part of the console could not be loaded.');
  const state = (
    <Card flush>
      {crash || error ? (
        <ErrorState error={crash ?? missing} retry={() => location.reload()} />
      ) : (
        <Loading />
      )}
    </Card>
  );
  return given.title === undefined ? state : <Page title={given.title}>{state}</Page>;
}
