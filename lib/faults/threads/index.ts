// Faults for any actors on threads: kills, pauses, links, clocks and disks. A cluster adds the Kubernetes faults.

export type { ComponentFaults } from './component-faults.js'
export { type ConditionAppliers, ThreadsHost } from './injector-backend.js'
export { runSteps } from './real-time-generator-runner.js'
export type { Targets, ThreadsHostOptions } from './targets.js'
