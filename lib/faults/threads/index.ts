// faults/threads: the faults that hit any actors on threads: those of parts, links, clocks and disks. A cluster adds those of Kubernetes.

export { Chaos, type KillOptions } from './chaos.js'
export type { ChaosOptions } from './chaos-options.js'
export { type Imposers, ThreadsHost } from './host.js'
export type { Parts } from './parts.js'
export { runSteps } from './real-steps.js'
export type { Cast, Targets } from './targets.js'
