// The fields of Kubernetes' objects that the jobs read, as the reference of its API has them.

export type Strings = Readonly<Record<string, string>>;

/** An entry of `metadata.managedFields`: the fields that one client has set. */
export interface FieldOwner {
  readonly manager: string;
  readonly operation: 'Apply' | 'Update';
  readonly subresource?: string;
  readonly fieldsV1?: FieldSet;
}

export interface FieldSet {
  readonly [field: string]: FieldSet;
}

export interface Resource {
  readonly metadata: {
    readonly name: string;
    readonly uid?: string;
    readonly resourceVersion?: string;
    readonly generation?: number;
    readonly creationTimestamp?: string;
    readonly deletionTimestamp?: string;
    readonly labels?: Strings;
    readonly annotations?: Strings;
    readonly ownerReferences?: readonly { readonly uid?: string | undefined }[];
    readonly managedFields?: readonly FieldOwner[];
  };
}

export interface ConfigMap extends Resource {
  readonly data?: Strings;
}

export interface Secret extends Resource {
  readonly type?: string;
  /** In base64. */
  readonly data?: Strings;
}

export interface Claim extends Resource {
  readonly spec: {
    readonly storageClassName?: string;
    readonly resources: { readonly requests: { readonly storage: string } };
  };
  readonly status?: { readonly phase?: string; readonly capacity?: { readonly storage: string } };
}

export interface StatefulSet extends Resource {
  readonly spec: {
    readonly replicas: number;
    readonly updateStrategy?: {
      readonly type?: 'RollingUpdate' | 'OnDelete';
      readonly rollingUpdate?: { readonly partition?: number };
    };
    readonly template?: { readonly metadata?: { readonly annotations?: Strings } };
    readonly volumeClaimTemplates?: readonly Claim[];
  };
  readonly status?: { readonly observedGeneration?: number; readonly updateRevision?: string };
}

interface ContainerState {
  readonly waiting?: { readonly reason?: string; readonly message?: string };
  readonly terminated?: { readonly exitCode: number; readonly message?: string };
}

export interface ContainerStatus {
  readonly state?: ContainerState;
  readonly lastState?: ContainerState;
}

export interface Pod extends Resource {
  readonly spec?: {
    readonly volumes?: readonly {
      readonly persistentVolumeClaim?: { readonly claimName: string };
    }[];
  };
  readonly status?: {
    readonly conditions?: readonly {
      readonly type: string;
      readonly status: string;
      readonly message?: string;
    }[];
    readonly initContainerStatuses?: readonly ContainerStatus[];
    readonly containerStatuses?: readonly ContainerStatus[];
  };
}

export function isDeleted({ metadata }: Resource): boolean {
  return metadata.deletionTimestamp !== undefined;
}

export function annotationOf(resource: Resource | undefined, key: string): string | undefined {
  return resource?.metadata.annotations?.[key];
}

/** This may also hold for a pod that is being deleted. */
export function isReady(pod: Pod | undefined): boolean {
  const conditions = pod?.status?.conditions ?? [];
  return conditions.some(({ type, status }) => type === 'Ready' && status === 'True');
}

export function secretValue(secret: Secret | undefined, name: string): string {
  return Buffer.from(secret?.data?.[name] ?? '', 'base64').toString();
}

export function encoded(files: Strings): Strings {
  return Object.fromEntries(
    Object.entries(files).map(([name, text]) => [name, Buffer.from(text).toString('base64')]),
  );
}

/** The bytes of a quantity such as `1.5Gi`, `500G` or `2e9`. The API server rewrites quantities, so their texts cannot be compared. */
export function parseQuantity(quantity: string): number {
  const [, number, unit, binary] = /^([\d.]+(?:[eE]\d+)?)([mkKMGTPE])?(i)?$/.exec(quantity) ?? [];
  const power = unit === 'm' ? -1 : 'KMGTPE'.indexOf(unit?.toUpperCase() ?? ' ') + 1;
  return Math.ceil(Number(number) * (binary ? 1024 : 1000) ** power);
}
