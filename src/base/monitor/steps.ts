/** What a request may wait for, with its cause and the words that follow a duration. `@` stands for a node. Nodes send these names. */
export const STEPS = {
  queue: ['admission', 'waiting for its turn on @, which had too many requests'],
  'write-queue': ['admission', 'waiting behind other writes in the queue of the leader @'],
  room: ['admission', 'pausing, because the leader @ had no room for more writes'],
  lock: ['lock', 'waiting on @ for an item that a transaction had locked'],
  answer: ['leader', 'waiting for the reply of @, in the network or while either node was busy'],
  silence: ['leader', 'waiting for @, which did not reply'],
  election: ['leader', 'pausing between attempts, because no leader of its group replied'],
  confirmation: ['leader', 'waiting on @ for the leader to confirm that the replica was current'],
  controller: ['leader', "waiting for the controller's leader"],
  move: ['leader', 'looking for the group of a shard that was being moved, split or merged'],
  log: [
    'log',
    'waiting on the leader @ until a majority had the write in its log, and it was applied',
  ],
  'disk-write': ['disk', 'waiting while the disk of the leader @ was slow to write the log'],
  'disk-read': ['disk', 'waiting for the disk of @ to read items'],
  index: ['index', 'waiting on @ for a global index to take in earlier writes'],
  read: ['other', 'reading on @, in turns with other reads'],
  rest: ['other', 'in work on @, and in waits that were short or are not measured'],
} as const;

export type Step = keyof typeof STEPS;
export type Cause = (typeof STEPS)[Step][0];
