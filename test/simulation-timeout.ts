/** The directory of a control group that gets only idle processor time. If it is set, the projects `mit` and `sim` run there, in the background. */
export const { IDLE_CGROUP } = process.env;

/** The limit of real time for a test or hook on virtual time. In the background, one may get no processor for many minutes. */
export const SIMULATION_TIMEOUT_MS = (IDLE_CGROUP ? 60 : 10) * 60_000;
