/**
 * The stream triggers of a template, for `flotilla dev --template`, `flotilla streams trigger --template` and the option `template` of `startCluster`.
 *
 * In: a template of CloudFormation, SAM or the CDK, or a `serverless.yml`, and the endpoint of a cluster that has its tables. Out: calls of
 * its functions, in processes of their own or at URLs.
 * Promised: whatever has no effect is listed, and is not evaluated. While a handler cannot be loaded, its records wait. With a directory, a
 * stop and a start skip no record, and repeat only a call that did not end in time.
 *
 * `declare.ts` reads the template, and `running-function.ts` runs one function with its triggers.
 */
export { declareFunctions } from './declare.ts';
export { Stack } from './stack.ts';
