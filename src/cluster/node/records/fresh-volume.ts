/**
 * The files that file systems and desktops put into a volume by themselves. A directory that has nothing else in it counts as empty. The
 * `..data` of Kubernetes is not in this list: it marks a volume of settings or secrets, which is created again with each pod.
 */
const OF_THE_SYSTEM: readonly RegExp[] = [
  /^lost\+found$/, // ext
  /^a?quota\.(user|group|project)$/,
  /^\.snapshots?$/, // NetApp, btrfs with Snapper
  /^\.zfs$/,
  /^\.Trash(es|-\d+)?$/,
  /^\.(DS_Store|fseventsd|Spotlight-V100|TemporaryItems|DocumentRevisions-V100)$/, // macOS
  /^(System Volume Information|\$RECYCLE\.BIN)$/, // Windows
];

/** The name of the folder in which a further process of the host has its own data directory. */
export function folderOfProcess(number: number): string {
  return `process-${number}`;
}

/** The number of the further process that has a folder of this name. Undefined for any other name. */
export function processOfFolder(name: string): number | undefined {
  const number = Number(/^process-([1-9]\d?)$/.exec(name)?.[1]);
  return number > 1 ? number : undefined;
}

/** The names that no file system, desktop or other process of the host puts there. A directory that has one is not empty. */
export function foreignNames(names: readonly string[]): readonly string[] {
  const isOfSystem = (name: string) => OF_THE_SYSTEM.some((pattern) => pattern.test(name));
  return names.filter((name) => !isOfSystem(name) && processOfFolder(name) === undefined);
}
