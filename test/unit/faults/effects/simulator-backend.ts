// Runs the testbed in the simulator. Simulated pods run no program, so the probes of chaos experiments make the calls
// instead.

import type { Fault } from '../../../../lib/faults/index.js'
import { SimulatedHost } from '../../../../lib/hosts/simulator/experiment/simulated-cluster-adapter.js'
import { clusterActors } from '../../../../lib/hosts/simulator/node/cluster-seed.js'
import type { Experiment, PendingResult } from '../../../../lib/tools/chaos/experiment/index.js'
import type { Probe, ProbeCallResult } from '../../../../lib/tools/chaos/probe/index.js'
import { apiKeys, type Backend, ingressPaths, ports } from './testbed.js'

/** A call goes to a Service's address, so that a failed lookup is not mistaken for a failed call. */
const call = (name: string) => ({ name, skipsDns: true })
const lookup = { name: 'canary-pods', port: ports.peer }

/** The probes of each observer, by their keys. */
const probes: Record<string, Record<string, Partial<Probe> & { name: string }>> = {
  victim: {
    service: call('peer'),
    direct: call('peer-pods'),
    neighbour: call('neighbour'),
    canary: call('canary'),
    lookup
  },
  peer: {
    service: call('victim'),
    direct: call('victim-pods'),
    neighbour: call('neighbour'),
    canary: call('canary'),
    lookup
  },
  neighbour: { service: call('peer') },
  host: {
    nodePort: { name: 'victim', via: 'nodePort' },
    ingress: { name: 'victim', via: 'ingress', path: ingressPaths.victim }
  }
}
const probeKeys = Object.entries(probes).flatMap(([observer, byKey]) =>
  Object.keys(byKey).map(key => `${observer}.${key}`)
)

const succeeded = (key: string, { isAnswered, failedAt }: ProbeCallResult): boolean =>
  isAnswered || (key.endsWith('.lookup') && failedAt === 'connection')

export function simulatorBackend(): Backend {
  const host = new SimulatedHost({ cluster: { nodes: 2, stores: 1, zones: ['a', 'b'] } } as unknown as Experiment, {
    cast: clusterActors,
    seed: 1
  })
  const { world } = host.cluster
  const resultOf = <V>(pending: PendingResult<V>): V => {
    if (!world.runUntil(() => pending.done, world.nowMs + 60_000) || pending.error)
      throw new Error(pending.error ?? 'timed out')
    return pending.value
  }
  const startCall = (text: string): PendingResult<ProbeCallResult> => {
    const [observer, key] = text.split('.')
    const probe = { text, namespace: 'default', path: '/', ...probes[observer][key] }
    if (observer === 'host') return host.probe(probe)
    return host.probe({ ...probe, from: { text: `pod/${observer}`, namespace: 'default', name: observer } })
  }
  world.run(10_000)
  return {
    keys: [...apiKeys, ...probeKeys, 'status.start', 'status.time'],
    async request(method, path, body) {
      const contentType = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json'
      const result: any = resultOf(host.request({ method, path, body, contentType }, 1_000))
      if (!result.ok) throw new Error(result.error.message)
      return result.value
    },
    inject: async fault => resultOf(host.inject(fault as Fault)),
    podSpec: async () => ({ containers: [{ name: 'main', image: 'nginx' }] }),
    async observe() {
      const calls = probeKeys.map(key => [key, startCall(key)] as const)
      world.run(world.nowMs + 1_000)
      return calls.map(([key, pending]) => [key, succeeded(key, resultOf(pending)) ? 'ok' : 'failed'])
    },
    stop: async () => undefined
  }
}
