// sim: a cluster in one thread, under virtual time, from one seed: world, network, clocks, disks, faults.

export { Client, type Pending } from './client.js'
export { Disk, diskDefaults, Volume } from './disk.js'
export { type Fault, heal, inject } from './fault.js'
export { chosen, type Injection, InjectionLog } from './injection.js'
export { isDamage, Nemesis, type Trouble, troubles } from './nemesis.js'
export { detectionUs } from './network.js'
export { powerLost } from './notices.js'
export type { Onlooker } from './onlooker.js'
export type { LogRecord } from './trace.js'
export { type Handover, type PortMaker, rootMachine, World } from './world.js'
