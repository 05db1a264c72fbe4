const W3C = /^[\da-f]{2}-([\da-f]{32})-[\da-f]{16}-/;
const X_RAY = /\bRoot=(1-[\da-f]{8}-[\da-f]{24})\b/;

/** The id of the trace that a request belongs to, by W3C's header or that of X-Ray. Anything of another form is ignored. */
export function traceIdOf(request: {
  headerValues?(name: string): string | undefined;
}): string | undefined {
  const find = (form: RegExp, header: string) =>
    form.exec(request.headerValues?.(header) ?? '')?.[1];
  const id = find(W3C, 'traceparent') ?? find(X_RAY, 'x-amzn-trace-id');
  // A slice would keep the request's whole head in memory.
  return id && [...id].join('');
}
