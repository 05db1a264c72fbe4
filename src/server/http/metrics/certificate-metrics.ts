import { gauge, type Metric } from './metric.ts';

/** A certificate that a node uses. */
export interface CertificateInfo {
  /** `node`, `api` or `ca`. Further certificates of the same file are `ca-2`, `ca-3` and so on. */
  readonly name: string;
  readonly subject: string;
  /** Milliseconds since 1970. */
  readonly notBefore: number;
  readonly notAfter: number;
}

/** There is no metric without TLS. */
export function certificateMetrics(certificates: readonly CertificateInfo[]): readonly Metric[] {
  if (certificates.length === 0) return [];
  return [
    gauge(
      'flotilla_certificate_expiry_timestamp_seconds',
      'Time at which each `certificate` in use expires, in seconds since 1970; only with TLS.',
      certificates.map(({ name, notAfter }) => ({
        labels: { certificate: name },
        value: notAfter / 1000,
      })),
    ),
    gauge(
      'flotilla_certificate_lifetime_seconds',
      'Time for which each `certificate` in use was issued; only with TLS.',
      certificates.map(({ name, notBefore, notAfter }) => ({
        labels: { certificate: name },
        value: (notAfter - notBefore) / 1000,
      })),
    ),
  ];
}
