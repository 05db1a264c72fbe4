import { type Kubernetes, type Resource, unless } from './api.ts';

/** The annotation of a claim that records how far its pod has got in leaving the cluster, so that a later job can go on from there. */
const LEAVING = 'flotilla/leaving';

/** `draining` is set before the drain begins. `empty` is set when the pod has stopped without replicas, and before its nodes are removed. */
export type Mark = 'draining' | 'empty';

export interface Claim {
  /** The number of its pod. */
  readonly ordinal: number;
  readonly mark: string | undefined;
}

export interface StatefulSet extends Resource {
  readonly spec: { readonly replicas: number };
}

/** The pods of a StatefulSet, and the claims of their data directories. */
export class Pods {
  readonly #api: Kubernetes;
  readonly #name: string;

  constructor(api: Kubernetes, name: string) {
    this.#api = api;
    this.#name = name;
  }

  nameOf(ordinal: number): string {
    return `${this.#name}-${ordinal}`;
  }

  claimOf(ordinal: number): string {
    return `data-${this.nameOf(ordinal)}`;
  }

  async exists(ordinal: number): Promise<boolean> {
    return (await this.#api.get('pods', this.nameOf(ordinal))) !== undefined;
  }

  async scale(replicas: number): Promise<void> {
    await this.#api.patch('statefulsets', `${this.#name}/scale`, { spec: { replicas } });
  }

  /** The claims that are not being deleted, the last one first. A StatefulSet gives them the labels of its selector. */
  async claims(): Promise<Claim[]> {
    const selector = `app.kubernetes.io/name=${this.#name}`;
    const all = await this.#api.list('persistentvolumeclaims', selector);
    const claims = all.flatMap(({ metadata: { name, annotations, deletionTimestamp } }) => {
      const ordinal = Number(name.slice(name.lastIndexOf('-') + 1));
      const counts = name === this.claimOf(ordinal) && deletionTimestamp === undefined;
      return counts ? { ordinal, mark: annotations?.[LEAVING] } : [];
    });
    return claims.sort((a, b) => b.ordinal - a.ordinal);
  }

  async mark(ordinal: number, mark: Mark | null): Promise<void> {
    const metadata = { annotations: { [LEAVING]: mark } };
    await unless(
      404,
      this.#api.patch('persistentvolumeclaims', this.claimOf(ordinal), { metadata }),
    );
  }

  async deleteClaim(ordinal: number): Promise<void> {
    await this.#api.delete('persistentvolumeclaims', this.claimOf(ordinal));
  }
}
