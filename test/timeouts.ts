/** The directory of a control group that gets only idle processor time. If it is set, the projects `mit` and `sim` run there, in the background. */
export const { IDLE_CGROUP } = process.env;

/** The limit of real time for a test or hook on virtual time. In the background, one may get no processor for many minutes. */
export const SIMULATION_TIMEOUT_MS = (IDLE_CGROUP ? 60 : 10) * 60_000;

/** How long a test waits for a condition in real time. One stall of the machine makes a node unfit for 30 s, and may happen twice. */
export const WAIT_MS_MAX = 90_000;
