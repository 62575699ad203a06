// sim: a cluster in one thread, under virtual time, from one seed: world, network, clocks, disks, faults.

export { Client, type ClientContext, type Pending } from './client.js'
export { Disk, type DiskOptions, diskDefaults, Volume } from './disk.js'
export { type Fault, heal, inject } from './fault.js'
export { chosen, type Injection, InjectionLog } from './injection.js'
export { Lane } from './link.js'
export type { Machine } from './machine.js'
export { isDamage, Nemesis, type NemesisOptions, type Trouble, troubles } from './nemesis.js'
export { detectionUs, type NetworkOptions } from './network.js'
export { powerLost } from './notices.js'
export type { Onlooker } from './onlooker.js'
export { type LogListener, type LogRecord, Trace } from './trace.js'
export { type Handover, type PortMaker, type PortServices, rootMachine, World, type WorldOptions } from './world.js'
