// Models the cores of a node, which its simulated containers or stand-ins share with their runtime.

export { chanceWaitMs, type QueueState, roomIn, synResendMs, workTimeMs } from './call-queue.js'
export { cpuHandlers, MachineCpu } from './machine-cpu.js'
export type { CpuModelOptions } from './node-cpu.js'
export type { CallOffer, CpuEvents, CpuService, FloodTarget, OfferedCalls, OfferReply, PodLoss } from './protocol.js'
export { ShimCpu } from './shim-cpu.js'
