// Runs commands in the process of the test, against an endpoint that the test makes up.
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { onTestFinished, vi } from 'vitest';

/** An error has `__type`. Without an answer, the connection is closed. */
export type Answer = (operation: string, input: Record<string, unknown>) => object | undefined;

/** Resolves with the URL of an endpoint of the API that lasts as long as the test. */
export async function madeUpEndpoint(answer: Answer): Promise<string> {
  vi.stubEnv('AWS_ACCESS_KEY_ID', 'test');
  vi.stubEnv('AWS_SECRET_ACCESS_KEY', 'test');
  vi.stubEnv('AWS_EC2_METADATA_DISABLED', 'true');
  const server = createServer((request, response) => {
    const operation = String(request.headers['x-amz-target']).split('.')[1];
    if (!operation) return void response.writeHead(404).end();
    void json(request).then((input) => {
      const output = answer(operation, input as Record<string, unknown>);
      if (!output) request.socket.destroy();
      else response.writeHead('__type' in output ? 400 : 200).end(JSON.stringify(output));
    });
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => {
    server.close();
    vi.unstubAllEnvs();
  });
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** What a command prints into pipes or a terminal, and its exit code. */
export async function outputOf(command: () => unknown, isTerminal = false) {
  const output = { stdout: '', stderr: '', code: 0 };
  const { isTTY } = process.stdout;
  const write = (chunk: string | Uint8Array, written?: unknown) => {
    output.stdout += Buffer.from(chunk).toString();
    if (typeof written === 'function') written();
    return true;
  };
  const spies = [
    vi.spyOn(process.stdout, 'write').mockImplementation(write),
    vi.spyOn(console, 'log').mockImplementation((text) => void write(`${text}\n`)),
    vi.spyOn(console, 'error').mockImplementation((text) => {
      output.stderr += `${text}\n`;
    }),
  ];
  process.stdout.isTTY = isTerminal;
  try {
    await command();
    return { ...output, code: Number(process.exitCode ?? 0) };
  } finally {
    process.stdout.isTTY = isTTY;
    process.exitCode = undefined;
    for (const spy of spies) spy.mockRestore();
  }
}
