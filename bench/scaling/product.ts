import { join } from 'node:path';

/** Imports a module of the product from the built files (`npm run build`). Running the source through tsx would make it a third slower. */
export function built<Module>(folder: string, file = 'index'): Promise<Module> {
  return import(join(import.meta.dirname, '../../dist', folder, `${file}.js`));
}
