// Adapts the configuration of a cluster that starts from an export, or that once did.

import { type ClusterConfig, withCloudDisks } from '../../kubernetes/topology/index.js'
import type { ClusterOptions } from './cluster-options.js'
import { readFacts } from './data-dir.js'

/** Throws if the data directory cannot take the export. Later starts keep the nodes, and pull no image either. */
export function withExportedNodes(config: ClusterConfig, { dataDir, export: source }: ClusterOptions): ClusterConfig {
  const facts = dataDir === undefined ? undefined : readFacts(dataDir)
  if (source !== undefined && facts !== undefined)
    throw new Error(
      `${dataDir} already holds a cluster: remove --from to go on with it, or add --ephemeral or another --data-dir for a new one`
    )
  const exportedNodes = source?.nodes ?? facts?.exportedNodes
  if (exportedNodes === undefined) return config
  if (config.runtime === 'runc' || config.etcd !== undefined)
    throw new Error(
      `${dataDir} holds a cluster from an export, which has neither real containers nor an external etcd: choose another --data-dir`
    )
  const controllers = withCloudDisks(config.controllers)
  return { ...config, exportedNodes, controllers, runtime: 'simulated', unknownImages: 'simulate' }
}
