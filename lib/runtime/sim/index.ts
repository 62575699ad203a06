// The deterministic simulator runs a whole cluster in one thread, in virtual time, from one seed. It simulates the
// network, clocks, disks and faults.

export { changeWorld, healWorld, injectChange, type WorldChange } from './apply-and-heal-faults.js'
export { type ClientContext, type PendingResult, SimClient } from './client.js'
export { diskDefaults, MachineDisk, SimVolume } from './disk.js'
export type { Interceptor } from './fault-injection-hooks.js'
export { isDiskDamage, Nemesis, type NemesisFaultKind, nemesisFaultKinds } from './inject-random-faults.js'
export { type Injection, InjectionLog, pickStable } from './injected-fault-log.js'
export { setLinkConditions } from './link-conditions.js'
export { failureDetectionUs } from './network.js'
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
