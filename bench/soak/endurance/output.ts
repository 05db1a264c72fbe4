import { createWriteStream, mkdirSync, type WriteStream } from 'node:fs';
import { join } from 'node:path';
import { progress } from '../stage.ts';

/** The files that outlast a run. They are written asynchronously, since a busy disk must not delay the calls of the shop. */
export class Output {
  readonly directory: string;
  readonly #files = new Map<string, WriteStream>();

  constructor(directory: string) {
    this.directory = directory;
    mkdirSync(directory, { recursive: true });
  }

  append(name: string, text: string): void {
    const file = this.#files.get(name) ?? createWriteStream(join(this.directory, name));
    this.#files.set(name, file);
    file.write(text);
  }

  log(name: string, line: string): void {
    this.append(name, `${new Date().toISOString()} ${line}\n`);
  }

  /** Reports the progress of the run. */
  say(line: string): void {
    progress(`${new Date().toISOString().slice(11, 19)} ${line}`);
    this.log('run.log', line);
  }

  async flush(): Promise<void> {
    await Promise.all(
      Array.from(this.#files.values(), (file) => new Promise((done) => file.write('', done))),
    );
  }
}
