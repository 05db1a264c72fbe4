import { settings } from '../api/index.ts';
import { Card, Facts, Page } from '../ui/index.ts';

export function ClusterScreen() {
  const { node, version } = settings();
  return (
    <Page title="Cluster">
      <Card title="This node">
        <Facts
          facts={[
            ['Name', node],
            ['Version', version],
          ]}
        />
      </Card>
    </Page>
  );
}
