import type { TransportStages } from '../../api/admission/index.ts';
import { mayBeRetry } from '../../api/dynamodb/index.ts';
import { CONSOLE_API_PATH } from './console/paths.ts';
import { invocationOf } from './handlers/api.ts';
import type { HttpRequest } from './request.ts';
import { ADMIN_PREFIX } from './routes.ts';

/**
 * Classifies an HTTP request for admission control. Health checks, metrics and administration are not part of the API, and never
 * wait.
 */
export const HTTP_CLASSIFIER: Omit<TransportStages<HttpRequest>, 'serve'> = {
  isOfApi: ({ method, path }) =>
    method === 'POST' &&
    (path === '/' || !path.startsWith(ADMIN_PREFIX) || path === CONSOLE_API_PATH),
  targetOf: (request) => request.header('x-amz-target'),
  mayBeRetry: (request) => mayBeRetry(invocationOf(request)),
};
