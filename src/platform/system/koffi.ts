import { createRequire } from 'node:module';

/** For threads and workers, whose programs cannot resolve packages. The library is optional. */
export function pathOfKoffi(): string | undefined {
  try {
    return createRequire(import.meta.url).resolve('koffi');
  } catch {
    return undefined;
  }
}
