// `kabuki status` shows leaders, problems and what runs where. With --all it shows every thread and actor.

import type { ClusterStatus } from '../../../lib/kubernetes/health/index.js'
import { renderStatus } from '../../format/status.js'
import { renderOverview } from '../../format/status-overview.js'
import { type CommandOptions, callCluster, printResult } from '../control-client.js'
import { ObjectReader } from './object-reader.js'
import { withProblems } from './problems.js'

export async function status(
  options: CommandOptions & { readonly all?: boolean; readonly watch?: boolean }
): Promise<void> {
  if (options.watch === true) return (await import('./watch.js')).watchStatus(options)
  const first = await callCluster<ClusterStatus>(options, 'status', {})
  const reader = new ObjectReader()
  const objects = await reader.read(first)
  reader.close()
  // The containers of a deleted pod may have ended while the objects were read.
  const latest = reader.deletedPodUids.size === 0 ? first : await callCluster<ClusterStatus>(options, 'status', {})
  const result = withProblems(latest, objects, reader.deletedPodUids)
  printResult(
    options,
    result,
    options.all === true ? renderStatus(result) : renderOverview(result, process.stdout.columns, options.dataDir)
  )
}
