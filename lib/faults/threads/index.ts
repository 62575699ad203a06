// Faults for any actors on threads: kills, pauses, links, clocks and disks. A cluster adds the Kubernetes faults.

export { Chaos, type KillOptions } from './chaos.js'
export type { ChaosOptions } from './chaos-options.js'
export type { ComponentFaults } from './component-faults.js'
export { type ConditionAppliers, ThreadsHost } from './host.js'
export { runSteps } from './real-steps.js'
export type { Targets, ThreadsHostOptions } from './targets.js'
