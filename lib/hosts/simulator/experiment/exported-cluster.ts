// Prepares a simulated cluster to start as an exported one was, with its clock at the moment of the export.

import type { InitialState } from '../../../faults/sim/index.js'
import { serviceRanges } from '../../../kubernetes/network/index.js'
import type { Schemas } from '../../../kubernetes/object/index.js'
import { type ClusterConfig, type MachineSpec, networkedEnvironment } from '../../../kubernetes/topology/index.js'
import { machineOf } from '../../../runtime/actor/index.js'
import { createRestoredMember, headerOfNewCluster } from '../../../store/member/index.js'
import { type ClusterExport, restoreExport } from '../../../tools/exports/index.js'
import { writeMember } from './live-restore.js'

export function startFromExport(
  source: ClusterExport,
  config: ClusterConfig,
  schemas: Schemas,
  planned: readonly MachineSpec[]
): { readonly machines: readonly MachineSpec[]; readonly initialState: InitialState } {
  const serviceRange = serviceRanges(networkedEnvironment, config.serviceCidr)[0] as string
  const nowMs = source.takenAtMs
  const { mvcc, machines } = restoreExport(source, { config, schemas, machines: planned, serviceRange, nowMs })
  const stores = planned.flatMap(({ children }) => children).filter(({ actor }) => actor === 'store')
  const members = stores.map(({ address }) => address)
  const header = headerOfNewCluster(networkedEnvironment.clusterId, members)
  const writeDisks: InitialState['writeDisks'] = world => {
    for (const member of members)
      writeMember(world.machine(machineOf(member)).disk.volume(member), createRestoredMember(header, member, mvcc))
  }
  return { machines, initialState: { clusterMs: nowMs, writeDisks } }
}
