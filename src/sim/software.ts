import { handle } from '../dynamodb/index.ts';
import { StartError } from '../node/index.ts';
import { openService, type Service } from '../service/index.ts';

/** The software that runs on a machine. Another build has parts of the same form, which work with the ports of this one (V2). */
export interface Software {
  readonly openService: (
    ...given: Parameters<typeof openService>
  ) => Promise<Pick<Service, 'node' | 'router'> & Partial<Pick<Service, 'backups'>>>;
  readonly StartError: typeof StartError;
  /** The API, which uses a router of the same build. */
  readonly handle: typeof handle;
}

export const PRESENT: Software = { openService, StartError, handle };
