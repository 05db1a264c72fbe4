import { Command, type HelpContext } from 'commander';

/** The help begins with the usage and the description. */
const PARAGRAPHS_BEFORE_EXAMPLES = 2;

/** A command whose help has an example above the options. commander's own `addHelpText` adds text only at either end. */
export class CommandWithExample extends Command {
  #example: string | undefined;

  override createCommand(name?: string): CommandWithExample {
    return new CommandWithExample(name);
  }

  /** Takes the lines of one shell command. They are not wrapped, so that the command can be pasted. */
  example(...lines: string[]): this {
    this.#example = lines.join(' \\\n    ');
    return this;
  }

  override helpInformation(context?: HelpContext): string {
    const examples = this.#examples().map((example) => `  ${example}`);
    const heading = examples.length === 1 ? 'Example:' : 'Examples:';
    const paragraphs = super.helpInformation(context).split('\n\n');
    paragraphs.splice(PARAGRAPHS_BEFORE_EXAMPLES, 0, [heading, ...examples].join('\n'));
    return paragraphs.join('\n\n');
  }

  /** A command without an example, such as `flotilla nodes`, shows those of its subcommands. */
  #examples(): string[] {
    if (this.#example !== undefined) return [this.#example];
    return this.commands.flatMap((one) =>
      one instanceof CommandWithExample ? one.#examples() : [],
    );
  }
}
