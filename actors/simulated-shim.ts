// The shim of a machine with simulated containers holds their table, which is in lib/containers/simulated.

import { type CpuModelOptions, cpuHandlers } from '../lib/containers/cpu/index.js'
import {
  ContainerTable,
  type ExistingContainer,
  type SimulatedShimProtocol
} from '../lib/containers/simulated/index.js'
import type { Actor } from '../lib/runtime/actor/index.js'

export interface SimulatedShimArgs {
  readonly cpu: CpuModelOptions
  /** The containers that the machine has at its first start. */
  readonly containers?: readonly ExistingContainer[]
  /** The supervisor sets this at each restart. */
  readonly restarts?: number
}

export const simulatedShim: Actor<SimulatedShimProtocol, SimulatedShimArgs, ContainerTable> = {
  name: 'simulated-shim',
  init: (ctx, { cpu, containers, restarts }) => new ContainerTable(ctx, cpu, restarts === undefined ? containers : []),
  on: {
    ...cpuHandlers,
    offerCalls: (_ctx, table, offer) => offer.calls.map(calls => table.offerCalls(offer, calls)),
    start: (_ctx, table, config) => table.start(config),
    list: (_ctx, table) => table.list(),
    ping: () => undefined,
    stop: (_ctx, table, { id }) => table.stop(id),
    crash: (_ctx, table, { id, exitCode }) => table.crash(id, exitCode),
    setPaused: (_ctx, table, { id, isPaused }) => table.setPaused(id, isPaused),
    remove: (_ctx, table, { id }) => table.remove(id)
  }
}
