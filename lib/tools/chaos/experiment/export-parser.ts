// Loads the export that an experiment names in `cluster.from`, and checks the cluster's other options against it.

import type { ConfigReader } from '../../../kubernetes/object/index.js'
import { defaultClusterConfig, nodesError } from '../../../kubernetes/topology/index.js'
import { type ClusterExport, findOptionConflict } from '../../exports/index.js'
import type { Experiment, ExperimentClusterConfig } from './experiment.js'

/** Throws an error that says what is wrong with the files. */
export type ExportLoader = (names: readonly string[]) => ClusterExport

const rejectExport: ExportLoader = () => {
  throw new Error('an export cannot be read here: use `kabuki chaos run` or `kabuki playground` with the experiment')
}

/** The cluster gets the export's version of Kubernetes, unless it names another. */
export function readExportField(
  fields: ConfigReader,
  cluster: ExperimentClusterConfig | undefined,
  load = rejectExport
): Pick<Experiment, 'cluster' | 'export'> {
  if (cluster?.from === undefined || fields.faults.length > 0) return { cluster }
  try {
    const conflict = findOptionConflict(cluster)
    if (conflict !== undefined) throw new Error(`${conflict.option} ${conflict.problem}`)
    const loaded = load([cluster.from].flat())
    const error = nodesError({ ...defaultClusterConfig, ...cluster, runtime: 'simulated', exportedNodes: loaded.nodes })
    if (error !== undefined) throw new Error(error)
    return { cluster: { kubernetesVersion: loaded.kubernetesVersion, ...cluster }, export: loaded }
  } catch (error) {
    fields.fault('cluster.from', (error as Error).message)
    return { cluster }
  }
}
