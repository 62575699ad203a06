// The deterministic simulator runs a whole cluster in one thread, in virtual time, from one seed. It simulates the
// network, clocks and disks.

export { type ClientContext, type PendingResult, SimClient } from './client.js'
export { diskDefaults, fileLossKinds, MachineDisk, SimVolume } from './disk.js'
export type { Interceptor } from './fault-injection-hooks.js'
export type { WorldObserver } from './observer.js'
export type { SimThread } from './thread.js'
export { powerLostReason } from './thread-exit-notifier.js'
export type { LogRecord } from './trace-hash.js'
export {
  type MessagePassingOptions,
  rootMachine,
  type SimPortFactory,
  type SimPortServices,
  World,
  type WorldOptions
} from './world.js'
