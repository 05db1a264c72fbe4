import { spawnSync } from 'node:child_process';
import { parseAllDocuments } from 'yaml';

export const CHART = 'deploy/helm/flotilla';

export interface Container {
  readonly image: string;
  readonly args: readonly string[];
  readonly workingDir?: string;
  readonly env: readonly {
    readonly name: string;
    readonly value?: string;
    readonly valueFrom?: { fieldRef?: { fieldPath: string }; configMapKeyRef?: { key: string } };
  }[];
  readonly volumeMounts: readonly { name: string; mountPath: string; readOnly?: boolean }[];
  readonly securityContext: object;
}

interface Pod {
  readonly containers: readonly [Container, ...Container[]];
  readonly initContainers?: readonly Container[];
  readonly securityContext: { readonly runAsUser: number; readonly runAsGroup: number };
}

export interface KubernetesObject {
  readonly kind: string;
  readonly metadata: { readonly name: string };
  readonly data?: Readonly<Record<string, string>>;
  readonly spec?: { readonly template?: { readonly spec: Pod } };
}

export function objectsIn(text: string): KubernetesObject[] {
  return parseAllDocuments(text).flatMap((document) => {
    if (document.errors[0]) throw document.errors[0];
    return document.toJS() ?? [];
  });
}

export function objectOf(objects: readonly KubernetesObject[], kind: string): KubernetesObject {
  const found = objects.find((one) => one.kind === kind);
  if (!found) throw new Error(`there is no ${kind}`);
  return found;
}

export function podOf({ kind, spec }: KubernetesObject): Pod {
  if (!spec?.template) throw new Error(`a ${kind} has no pod`);
  return spec.template.spec;
}

/** Runs `helm template`, which asks no server. Throws with its message if it fails. */
export function render(release: string, ...args: readonly string[]): KubernetesObject[] {
  const words = ['template', release, CHART, '--namespace', 'flotilla', ...args];
  const { status, stdout, stderr } = spawnSync('helm', words, { encoding: 'utf8' });
  if (status !== 0) throw new Error(stderr);
  return objectsIn(stdout);
}
