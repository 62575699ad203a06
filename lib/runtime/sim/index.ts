// sim: a cluster in one thread, under virtual time, from one seed: world, network, clocks, disks, faults.

export { changeWorld, heal, inject, type WorldChange } from './change.js'
export { Client, type ClientContext, type Pending } from './client.js'
export { Disk, diskDefaults, Volume } from './disk.js'
export { chosen, type Injection, InjectionLog } from './injection.js'
export { setLinks } from './link-conditions.js'
export { isDamage, Nemesis, type Trouble, troubles } from './nemesis.js'
export { detectionUs } from './network.js'
export { powerLost } from './notices.js'
export type { Onlooker } from './onlooker.js'
export type { LogRecord } from './trace.js'
export { type Handover, type PortMaker, rootMachine, World } from './world.js'
