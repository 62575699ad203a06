// Writes an export into the data directory of a new cluster, before any of its actors runs.

import type { AddressConfig } from '../../../kubernetes/network/index.js'
import { serviceRanges } from '../../../kubernetes/network/index.js'
import type { ClusterConfig, MachineSpec } from '../../../kubernetes/topology/index.js'
import { createRestoredMember, headerOfNewCluster } from '../../../store/member/index.js'
import type { ClusterExport } from '../../../tools/exports/index.js'
import { type ClusterFacts, resumeClusterMs, writeFacts } from '../data-dir.js'
import { initialMembersOf } from '../read-cluster-metadata.js'
import { writeMember } from './member-files.js'
import { writeOrLeaveNothing } from './restore.js'

interface NewCluster {
  readonly dataDir: string
  readonly facts: ClusterFacts
  readonly config: ClusterConfig
  readonly addresses: AddressConfig
  readonly machines: readonly MachineSpec[]
}

/** Returns the machines for this first start, with their containers. */
export async function writeExport(source: ClusterExport, cluster: NewCluster): Promise<readonly MachineSpec[]> {
  const { loadSchemas, restoreExport } = await import('../../../tools/exports/node/index.js')
  const { dataDir, facts, config, addresses } = cluster
  const { mvcc, machines } = restoreExport(source, {
    config,
    schemas: loadSchemas(config.kubernetesVersion),
    machines: cluster.machines,
    serviceRange: serviceRanges(addresses, config.serviceCidr)[0] as string,
    nowMs: resumeClusterMs(facts, Date.now())
  })
  const members = initialMembersOf(config.stores)
  const header = headerOfNewCluster(facts.id, members)
  writeOrLeaveNothing(dataDir, () => {
    for (const member of members) writeMember(dataDir, member, createRestoredMember(header, member, mvcc))
    writeFacts(dataDir, { ...facts, kubernetesVersion: config.kubernetesVersion })
  })
  return machines
}
