// Reads the export that `--from` names.

import type { ClusterOptions } from '../../../lib/hosts/threads/index.js'
import { writeError } from '../../output.js'

const loadExports = () => import('../../../lib/tools/exports/node/index.js')

export async function withExport(options: ClusterOptions, sources: readonly string[]): Promise<ClusterOptions> {
  await requireNoConflict(options)
  const { readExport } = await loadExports()
  const cluster = readExport(sources)
  if (cluster.usageSummary !== undefined) writeError(`${cluster.usageSummary}\n`)
  return { ...options, export: cluster }
}

export async function requireNoConflict(options: ClusterOptions): Promise<void> {
  const { findOptionConflict } = await loadExports()
  // `--nodes` has a default, so it is the command's parser that rejects it.
  const conflict = findOptionConflict({ ...options, nodes: undefined })
  if (conflict !== undefined) throw new Error(`beside --from, the option ${conflict.option} ${conflict.problem}`)
}
