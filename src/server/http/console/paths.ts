export const CONSOLE_PATH = '/_flotilla/console/';
/** The DynamoDB and Streams APIs for the console, which has to find them on its own origin. */
export const CONSOLE_API_PATH = `${CONSOLE_PATH}api`;
/** Any path under {@link CONSOLE_PATH} that has no route of its own. */
export const CONSOLE_FILES = `${CONSOLE_PATH}*`;
