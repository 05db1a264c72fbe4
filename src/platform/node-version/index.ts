/** The check of the version of Node.js. It runs before other code is loaded, so it must itself work on old versions. */

/** As `engines` in package.json. The zlib of 26.1 takes a zstd file that is cut short for a whole one, and 26.10 is known not to. */
const [MAJOR, MINOR] = [26, 10];

/** Returns a sentence for the user if this Node.js is too old. */
export function nodeVersionRefusal(version = process.versions.node): string | undefined {
  const [major = 0, minor = 0] = version.split('.').map(Number);
  if (major > MAJOR || (major === MAJOR && minor >= MINOR)) return undefined;
  return `Flotilla needs Node.js ${MAJOR}.${MINOR} or newer, but ${process.execPath} is version ${version}.`;
}
