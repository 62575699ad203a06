// Runs the testbed in the simulator. Simulated pods run no program, so the probes of chaos experiments make the calls instead.

import type { Experiment, PendingResult } from '../../../lib/chaos/experiment/index.js'
import type { Fault } from '../../../lib/faults/index.js'
import { SimulatedHost } from '../../../lib/simulation/experiment/simulated-cluster-adapter.js'
import { clusterActors } from '../../../lib/simulation/node/cluster-seed.js'
import { apiKeys, type Backend } from './testbed.js'

const probes = {
  'peer.service': { name: 'victim', node: 'worker-2' },
  'peer.neighbour': { name: 'neighbour', node: 'worker-2' },
  'peer.canary': { name: 'canary', node: 'worker-2' },
  'victim.canary': { name: 'canary', node: 'worker-1' }
}

export function simulatorBackend(): Backend {
  const host = new SimulatedHost({ cluster: { nodes: 2, stores: 1, zones: ['a', 'b'] } } as unknown as Experiment, {
    cast: clusterActors,
    seed: 1
  })
  const { world } = host.cluster
  const resultOf = <V>(pending: PendingResult<V>): V => {
    if (!world.runUntil(() => pending.done, world.nowMs + 60_000) || pending.error) throw new Error(pending.error ?? 'timed out')
    return pending.value
  }
  world.run(10_000)
  return {
    keys: [...apiKeys, ...Object.keys(probes), 'status.start', 'status.time'],
    async request(method, path, body) {
      const contentType = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json'
      const result: any = resultOf(host.request({ method, path, body, contentType }, 1_000))
      if (!result.ok) throw new Error(result.error.message)
      return result.value
    },
    inject: async fault => resultOf(host.inject(fault as Fault)),
    podSpec: async () => ({ containers: [{ name: 'main', image: 'nginx' }] }),
    async observe() {
      const calls = Object.entries(probes).map(
        ([key, probe]) => [key, host.probe({ text: key, namespace: 'default', path: '/', ...probe })] as const
      )
      world.run(world.nowMs + 1_000)
      return calls.map(([key, call]) => [key, resultOf(call).isAnswered ? 'ok' : 'failed'])
    },
    stop: async () => undefined
  }
}
