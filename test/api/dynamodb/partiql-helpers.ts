import { beforeEach } from 'vitest';
import { type Json, TestApi } from './helpers.ts';

/** The prefix of every error of the grammar. */
export const MALFORMED = "Statement wasn't well formed, can't be processed: ";

/** Executes statements on one database. */
export class Statements extends TestApi {
  async run(statement: string, more: Json = {}): Promise<Json> {
    return this.ok('ExecuteStatement', { Statement: statement, ...more });
  }

  /** The items that a statement returns on its first page. */
  async items(statement: string, more: Json = {}): Promise<Json[]> {
    return (await this.run(statement, more))['Items'] as Json[];
  }

  /** The message of a statement that is refused with a ValidationException. */
  async refused(statement: string, more: Json = {}): Promise<string> {
    return this.invalid('ExecuteStatement', { Statement: statement, ...more });
  }
}

/** A new one with the tables `tab` (pk) and `pairs` (pk, sk) for each test of the file. */
export function statementsOfEachTest(): () => Statements {
  let api: Statements;
  beforeEach(async () => {
    api = new Statements();
    await api.table('tab', 'pk:S');
    await api.table('pairs', 'pk:S sk:S');
  });
  return () => api;
}
