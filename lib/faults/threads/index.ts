// Faults for any actors on threads: kills, pauses, links, clocks and disks. A cluster adds the Kubernetes faults.

export { Chaos, type KillOptions } from './chaos.js'
export type { ChaosOptions } from './chaos-options.js'
export { type Imposers, ThreadsHost } from './host.js'
export type { Parts } from './parts.js'
export { runSteps } from './real-steps.js'
export type { Cast, Targets } from './targets.js'
