import { jsonReply } from '../replies.ts';
import type { HttpReply, HttpRequest } from '../request.ts';
import type { ConsoleService } from '../service.ts';
import { ownPackage } from './package.ts';

/** The facts that the console needs before a user has signed in. */
export interface ConsoleSettings {
  readonly node: string;
  readonly version: string;
  readonly requiresKeys: boolean;
  /** Whether the paths under /_flotilla/dev exist. */
  readonly isDev: boolean;
  /** The URL of the DynamoDB API, for programs. */
  readonly endpoint: string;
}

const WILDCARD = /(?<=\/\/)(0\.0\.0\.0|\[::\])(?=:)/;
const HOST = /^([\w.-]+|\[[\da-f:.]+\])(:\d+)?$/i;

export function consoleSettings(request: HttpRequest, service: ConsoleService): HttpReply {
  const { node, endpoint } = service.site;
  // An API that listens on all addresses is reached under the same name as the console.
  const host = HOST.exec(request.header('host') ?? '')?.[1] ?? '127.0.0.1';
  const settings: ConsoleSettings = {
    node,
    version: ownPackage().version,
    requiresKeys: service.authentication?.isRequired ?? false,
    isDev: service.dev !== undefined,
    endpoint: endpoint.replace(WILDCARD, host),
  };
  return { ...jsonReply(200, settings), headers: ['Cache-Control', 'no-store'] };
}
