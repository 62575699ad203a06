// `kabuki status` shows leaders, problems and what runs where. With --all it shows every thread and actor.

import { ObjectReader } from '../../../lib/chaos/runner/index.js'
import type { ClusterStatus } from '../../../lib/kubernetes/health/index.js'
import { renderOverview } from '../../format/overview.js'
import { renderStatus } from '../../format/status.js'
import { type CommandOptions, callCluster, printResult } from '../call.js'
import { withProblems } from './judgement.js'

export async function status(options: CommandOptions & { readonly all?: boolean; readonly watch?: boolean }): Promise<void> {
  if (options.watch === true) return (await import('./watch.js')).watchStatus(options)
  const status = await callCluster<ClusterStatus>(options, 'status', {})
  const reader = new ObjectReader()
  const result = withProblems(status, await reader.read(status))
  reader.close()
  printResult(
    options,
    result,
    options.all === true ? renderStatus(result) : renderOverview(result, process.stdout.columns, options.dataDir)
  )
}
