import { Command, InvalidArgumentError, type Option, type ParseOptionsResult } from 'commander';
import { parse, TomlError } from 'smol-toml';
import { UNDECODABLE } from '../../base/bytes/index.ts';
import { readTextFileSync } from '../../platform/system/index.ts';
import { CommandWithExample } from '../options/help.ts';
import { STORE_FLAGS } from '../options/store-flags.ts';
import { addConnectionFlags } from './connection-flags.ts';

const PREFIX = 'FLOTILLA_';
/** The option that names the file. */
const CONFIG = 'config';
const HELP_FLAGS = ['-h', '--help'];
const SWITCHES = new Map([
  ['true', true],
  ['1', true],
  ['false', false],
  ['0', false],
]);

/**
 * A command whose options may also come from the environment, and otherwise from the file that `--config` names. The names follow from the
 * flags, so that a new option needs nothing here. commander's own `Option.env` would take `FLOTILLA_AUTH=false` for true.
 */
export class ConfigurableCommand extends CommandWithExample {
  override createCommand(name?: string): ConfigurableCommand {
    return new ConfigurableCommand(name);
  }

  /** commander calls this before it checks for required and conflicting options. */
  override parseOptions(args: string[]): ParseOptionsResult {
    const parsed = super.parseOptions(args);
    if (parsed.unknown.some((word) => HELP_FLAGS.includes(word))) return parsed;
    // Other variables with the prefix are ignored: Kubernetes sets FLOTILLA_PORT and more for a service of this name.
    for (const option of this.#settings()) {
      const variable = PREFIX + option.name().toUpperCase().replaceAll('-', '_');
      const text = process.env[variable];
      if (text) this.#set(option, text, 'env', variable);
    }
    const file: unknown = this.getOptionValue(CONFIG);
    if (typeof file === 'string') this.#setFromFile(file);
    return parsed;
  }

  /** Ends the process as the command itself would if its file had this text. `name` stands for that file in the message. */
  checkSettings(name: string, text: string): void {
    this.#setFromFile(name, () => text);
  }

  /** A command that asks a cluster has only its connection options as settings. No variable may set `--lose-data`. */
  #settings(): readonly Option[] {
    const names = this.options.map((option) => option.name());
    if (names.includes(CONFIG)) return this.options;
    const shared = addConnectionFlags(new Command()).options.map((option) => option.name());
    if (!shared.every((name) => names.includes(name)))
      return this.options.filter((option) => STORE_FLAGS.includes(option.name()));
    return this.options.filter((option) => shared.includes(option.name()));
  }

  #setFromFile(file: string, textOf: (file: string) => string = readTextFileSync): void {
    for (const [key, value] of Object.entries(this.#read(file, textOf))) {
      const option = this.options.find((one) => one.name() === key && key !== CONFIG);
      if (!option) {
        this.error(
          `error: unknown key '${key}' in ${file}. Keys are the names of options without "--".`,
        );
      }
      const place = `'${key}' in ${file}`;
      const parts: readonly unknown[] = Array.isArray(value) ? value : [value];
      const types = option.isBoolean() ? ['boolean'] : ['string', 'number'];
      const isMisplacedList = Array.isArray(value) && !takesList(option);
      if (isMisplacedList || !parts.every((part) => types.includes(typeof part))) {
        this.error(`error: ${place} is invalid. It must be ${formOf(option)}.`);
      }
      const text = parts.join(',');
      if (text.includes(UNDECODABLE)) {
        this.error(`error: ${place} is not in UTF-8 or UTF-16. Save the file as UTF-8.`);
      }
      if (text !== '') this.#set(option, text, 'config', place);
    }
  }

  #read(file: string, textOf: (file: string) => string): Record<string, unknown> {
    try {
      return parse(textOf(file));
    } catch (error) {
      // The further lines quote the file, which may be one with secrets that was named by mistake.
      const [reason] = (error as Error).message.split('\n');
      const line = error instanceof TomlError ? `, line ${error.line}` : '';
      return this.error(`error: cannot read ${file}${line}: ${reason}`);
    }
  }

  /** Does nothing if the option has its value from a source that was asked earlier. */
  #set(option: Option, text: string, source: 'env' | 'config', place: string): void {
    const key = option.attributeName();
    if ((this.getOptionValueSource(key) ?? 'default') !== 'default') return;
    try {
      this.setOptionValueWithSource(key, parseValue(option, text), source);
    } catch (error) {
      if (!(error instanceof InvalidArgumentError)) throw error;
      this.error(`error: ${place} is invalid. ${error.message}`);
    }
  }
}

function parseValue(option: Option, text: string): unknown {
  if (!option.isBoolean()) return option.parseArg ? option.parseArg(text, undefined) : text;
  const isOn = SWITCHES.get(text.toLowerCase());
  if (isOn === undefined) throw new InvalidArgumentError('It must be true or false.');
  return isOn;
}

function takesList({ flags }: Option): boolean {
  return flags.endsWith('<list>');
}

function formOf(option: Option): string {
  if (option.isBoolean()) return 'true or false';
  return takesList(option) ? 'a list of strings' : 'a string or a number';
}
