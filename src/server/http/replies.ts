import { ApiError, type ErrorName, errorResponse } from '../../api/dynamodb/index.ts';
import { utf8 } from '../../base/bytes/index.ts';
import type { HttpReply } from './request.ts';

/** The type of the API's responses, and of every reply that names none. */
export const JSON_TYPE = 'application/x-amz-json-1.0';

/**
 * An error in DynamoDB's form, so that SDKs can parse it. `status` is given where HTTP has a more
 * exact one than the API.
 */
export function errorReply(name: ErrorName, message: string, status?: number): HttpReply {
  const response = errorResponse(new ApiError(name, message));
  return { status: status ?? response.status, body: response.body, error: name };
}

export function jsonReply(status: number, document: unknown): HttpReply {
  return { status, contentType: 'application/json', body: utf8(JSON.stringify(document)) };
}

export function textReply(status: number, text: string): HttpReply {
  return { status, contentType: 'text/plain', body: utf8(text) };
}
