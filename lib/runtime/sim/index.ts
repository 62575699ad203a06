// The deterministic simulator runs a whole cluster in one thread, in virtual time, from one seed. It simulates the
// network, clocks, disks and faults.

export { changeWorld, heal, inject, type WorldChange } from './change.js'
export { Client, type ClientContext, type Pending } from './client.js'
export { Disk, diskDefaults, Volume } from './disk.js'
export { chosen, type Injection, InjectionLog } from './injection.js'
export type { Interceptor } from './interceptor.js'
export { setLinks } from './link-conditions.js'
export { isDamage, Nemesis, type Trouble, troubles } from './nemesis.js'
export { detectionUs } from './network.js'
export { powerLost } from './notices.js'
export type { Onlooker } from './onlooker.js'
export type { SimThread } from './thread.js'
export type { LogRecord } from './trace.js'
export { type Handover, type PortMaker, rootMachine, World } from './world.js'
