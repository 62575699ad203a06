// Probes the node lifecycle controller with more nodes than one machine can run. The probe itself sends their
// heartbeats.

import type { Experiment, Probes } from '../experiment.js'
import { conditionOf, createNode, named, taintsOf } from './objects.js'

const leases = '/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases'
const heartbeatS = 5
const epochMs = Date.UTC(2030, 0, 1)

export const nodeOf = (probe: Probes, name: string) => probe.get(`/api/v1/nodes/${name}`)
export const evicts = node => taintsOf(node).some(taint => taint.endsWith('NoExecute'))
const timeOf = (seconds: number): string => new Date(epochMs + seconds * 1000).toISOString().replace('Z', '000Z')

export async function createNodes(probe: Probes, zone: string, names: string[], labels = {}): Promise<void> {
  for (const name of names) {
    await createNode(probe, name, { 'topology.kubernetes.io/zone': zone, ...labels })
    await probe.request('POST', leases, {
      ...named(name),
      spec: { holderIdentity: name, renewTime: timeOf(probe.plane.nowS()) }
    })
  }
}

/**
 * Renews the Leases of these nodes until `untilS` after the mark. Each value is the error of that node's clock, in
 * seconds.
 */
export async function sendHeartbeats(probe: Probes, skews: Record<string, number>, untilS: number): Promise<void> {
  for (; probe.elapsedS < untilS; await probe.plane.sleep(heartbeatS))
    for (const [name, skewS] of Object.entries(skews))
      await probe.request('PATCH', `${leases}/${name}`, { spec: { renewTime: timeOf(probe.plane.nowS() + skewS) } })
}

const zones: Experiment = {
  name: 'zones',
  nodes: 0,
  async run(probe) {
    const countEvicting = async (names: string[]) =>
      (await Promise.all(names.map(name => nodeOf(probe, name)))).filter(evicts).length
    const mostlyDead = ['a1', 'a2', 'a3']
    const halfDead = ['b1', 'b2', 'b3']
    const wholeZone = ['c1', 'c2']
    const excluded = ['d1', 'd2', 'd3']
    await createNodes(probe, 'a', [...mostlyDead, 'a4'])
    await createNodes(probe, 'b', [...halfDead, 'b4', 'b5', 'b6'])
    await createNodes(probe, 'c', wholeZone)
    await createNodes(probe, 'd', ['d4'])
    await createNodes(probe, 'd', excluded, { 'node.kubernetes.io/exclude-disruption': '' })
    await createNodes(probe, 'e', ['late', 'e2', 'e3'])
    await probe.plane.sleep(6)
    probe.mark()
    const heartbeats = sendHeartbeats(probe, { a4: 0, b4: 0, b5: 0, b6: 0, d4: 0, late: -3600, e2: 0, e3: 0 }, 90)
    const whenEvicting = (count: number) => probe.when(async () => (await countEvicting(halfDead)) >= count, 90)
    const first = await whenEvicting(1)
    const third = await whenEvicting(3)
    probe.record('half of a zone is dead', {
      first,
      fromFirstToThird: { seconds: Math.round(third.seconds - first.seconds) }
    })
    await heartbeats
    probe.record('most of a small zone is dead', await countEvicting(mostlyDead))
    probe.record('a whole zone is dead', await countEvicting(wholeZone))
    probe.record('the dead nodes are excluded from disruption', await countEvicting(excluded))
    probe.record("a node's clock steps back", conditionOf(await nodeOf(probe, 'late'), 'Ready').status)
  }
}

export const zoneExperiments = [zones]
