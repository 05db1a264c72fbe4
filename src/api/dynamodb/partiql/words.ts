/**
 * How an unquoted word may be used in a statement:
 * - `name`: an attribute, a table or a function.
 * - `keyword`: reserved, so that an attribute of this name has to be quoted.
 * - `operator`: reserved, and stands between or before operands.
 * - `clause`: reserved, and never begins an operand.
 * - `literal`: a value.
 */
export type WordClass = 'name' | 'keyword' | 'operator' | 'clause' | 'literal';

/** The class of a word, in any case. */
export function classOf(word: string): WordClass {
  return CLASSES.get(word.toUpperCase()) ?? 'name';
}

/** Whether a reserved word is the name of a function, too. */
export function isCallable(word: string): boolean {
  return CALLABLE.has(word.toUpperCase());
}

/** The error for a keyword in the place of an operand. Some begin a construct of PartiQL, whose next token is then missed. */
export function problemOfKeyword(word: string): string {
  return BEGUN_CONSTRUCTS.get(word.toUpperCase()) ?? 'Unexpected keyword';
}

const BEGUN_CONSTRUCTS: ReadonlyMap<string, string> = new Map([
  ['CAST', 'Missing left parenthesis after cast'],
  ['DATE', 'Expected date string followed by the keyword DATE, found SYMBOL'],
  ['DELETE', 'Expected FROM after DELETE'],
  ['SELECT', 'Unexpected term'],
  [
    'TIME',
    'Expected time string followed by the keyword TIME OR TIME WITH TIME ZONE, found SYMBOL',
  ],
  ['UPDATE', 'Expected identifier for simple path'],
  ['VALUES', 'Expected LEFT_PAREN for row value constructor'],
]);

/** Source: PartiQL specification, which takes most of them from SQL-92. */
const KEYWORDS = `
ABSOLUTE ACTION ADD ALL ALLOCATE ALTER ANY ARE ASSERTION AUTHORIZATION AVG BAG BEGIN BIGINT BIT
BIT_LENGTH BLOB BOOL BOOLEAN CAN_CAST CAN_LOSSLESS_CAST CASCADE CASCADED CASE CAST CATALOG CHAR
CHARACTER CHARACTER_LENGTH CHAR_LENGTH CHECK CLOB CLOSE COALESCE COLLATE COLLATION COLUMN COMMIT
CONFLICT CONNECT CONNECTION CONSTRAINT CONSTRAINTS CONTINUE CONVERT CORRESPONDING COUNT CREATE
CROSS CURRENT CURRENT_DATE CURRENT_TIME CURRENT_TIMESTAMP CURRENT_USER CURSOR DATE DATE_ADD
DATE_DIFF DEALLOCATE DEC DECIMAL DECLARE DEFAULT DEFERRABLE DEFERRED DELETE DESCRIBE DESCRIPTOR
DIAGNOSTICS DISCONNECT DISTINCT DO DOMAIN DOUBLE DROP ELSE END ESCAPE EXCEPTION EXEC EXECUTE EXISTS
EXTERNAL EXTRACT FETCH FLOAT FOREIGN FOUND FROM FULL GET GLOBAL GO GOTO GRANT GROUP HAVING IDENTITY
IMMEDIATE INDEX INDICATOR INITIALLY INNER INPUT INSENSITIVE INSERT INT INT2 INT4 INT8 INTEGER
INTEGER2 INTEGER4 INTEGER8 INTERVAL INTO ISOLATION JOIN KEY LANGUAGE LEFT LET LEVEL LIMIT LIST
LOCAL LOWER MATCH MAX MIN MODIFIED MODULE NAMES NATIONAL NATURAL NCHAR NEW NEXT NO NOTHING NULLIF
NUMERIC OCTET_LENGTH OF OFFSET OLD ON ONLY OPEN OPTION ORDER OUTER OUTPUT OVERLAPS PAD PARTIAL
PIVOT POSITION PRECISION PREPARE PRESERVE PRIMARY PRIOR PRIVILEGES PROCEDURE PUBLIC READ REAL
REFERENCES RELATIVE REMOVE RESTRICT RETURNING REVOKE RIGHT ROLLBACK ROWS SCHEMA SCROLL SECTION
SELECT SESSION SESSION_USER SET SEXP SIZE SMALLINT SOME SPACE SQL SQLCODE SQLERROR SQLSTATE STRING
STRUCT SUBSTRING SUM SYMBOL SYSTEM_USER TABLE TEMPORARY THEN TIME TIMESTAMP TO TRANSACTION
TRANSLATE TRANSLATION TRIM TUPLE UNIQUE UNKNOWN UNPIVOT UPDATE UPPER USAGE USER USING VALUE VALUES
VARCHAR VARYING VIEW WHEN WHENEVER WHERE WITH WORK WRITE ZONE
`;

const CLASSES: ReadonlyMap<string, WordClass> = new Map([
  ...wordsOfClass('keyword', KEYWORDS),
  ...wordsOfClass('operator', 'AND OR NOT IS IN LIKE BETWEEN UNION EXCEPT INTERSECT'),
  ...wordsOfClass('clause', 'AS AT BY ASC DESC FOR NULLS FIRST LAST'),
  ...wordsOfClass('literal', 'TRUE FALSE NULL MISSING'),
]);

const CALLABLE: ReadonlySet<string> = new Set(
  words(
    `EXISTS COUNT AVG MAX MIN SUM SUBSTRING CHAR_LENGTH CHARACTER_LENGTH OCTET_LENGTH BIT_LENGTH UPPER
    LOWER SIZE SEXP LIST BAG CAST CAN_CAST CAN_LOSSLESS_CAST NULLIF COALESCE TRIM EXTRACT DATE_ADD
    DATE_DIFF`,
  ),
);

function wordsOfClass(wordClass: WordClass, text: string): [string, WordClass][] {
  return words(text).map((word) => [word, wordClass]);
}

function words(text: string): string[] {
  return text.trim().split(/\s+/);
}
