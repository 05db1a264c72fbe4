/** How a run that is not flawless ends. README.md documents the codes. */
export const EXIT = {
  /** A check has failed, or something has crashed. This is also the code of an uncaught error. */
  failed: 1,
  /** The command line is wrong, or something that the run needs is missing. */
  refused: 2,
  /** All checks hold, and a target is missed. */
  missed: 3,
} as const;
