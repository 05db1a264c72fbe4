import { type ValidityTrouble, validityTrouble } from '../../base/monitor/index.ts';
import { RealDate } from '../../platform/timers/index.ts';
import type { CertificateInfo } from '../http/index.ts';

const CONSEQUENCES: Record<ValidityTrouble['kind'], string> = {
  early: "by this machine's clock, so that new connections may fail",
  ending: 'and should be replaced',
  urgent: 'and must be replaced soon',
  expired: 'and unless another one takes its place, new connections fail',
};

/** Logs what is wrong with the certificates in use. Time alone can make them useless, and the clients that then fail leave no trace. */
export class CertificateWatch {
  readonly #warn: (message: string) => void;
  #logged: readonly string[] = [];

  constructor(warn: (message: string) => void) {
    this.#warn = warn;
  }

  /** `uncertifiedHost` is the host that clients are given, if the certificate of the API lacks it. Other nodes do not check host names. */
  check(certificates: readonly CertificateInfo[], uncertifiedHost: string | undefined): void {
    const now = RealDate.now();
    const warnings = certificates.flatMap((one) => {
      const trouble = validityTrouble(one, now, (time) => new RealDate(time).toISOString());
      if (!trouble) return [];
      return `the certificate "${one.name}" (${one.subject}) ${trouble.text} ${CONSEQUENCES[trouble.kind]}`;
    });
    if (uncertifiedHost !== undefined)
      warnings.push(
        `the certificate of the API is not valid for ${uncertifiedHost}, so clients cannot use the address of --advertise-http`,
      );
    for (const warning of warnings) if (!this.#logged.includes(warning)) this.#warn(warning);
    this.#logged = warnings;
  }
}
