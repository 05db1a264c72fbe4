/** Requests to the node that served the page. They are signed while a user is signed in. */
export {
  admin,
  dynamodb,
  loadSettings,
  newInvocationId,
  type Settings,
  settings,
  signIn,
  streams,
} from './client.ts';
export { ApiError, explain, hasCode, isTransient } from './errors.ts';
export { endSession, session } from './session.ts';
