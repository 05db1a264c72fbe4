/** Requests to the node that served the page. They are signed while a user is signed in. */

export { chooseKey, chosenKey } from './chosen-key.ts';
export {
  admin,
  type CallOptions,
  clientFor,
  dynamodb,
  loadSettings,
  type Settings,
  settings,
  signIn,
} from './client.ts';
export { explain, hasCode } from './errors.ts';
export { CALLS_IN_FLIGHT, newInvocationId, pause } from './host.ts';
export { endSession, session } from './session.ts';
