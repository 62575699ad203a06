// Reads the export that `--from` names.

import type { ClusterOptions } from '../../../lib/hosts/threads/index.js'
import { findOptionConflict } from '../../../lib/tools/exports/index.js'
import { readExport } from '../../../lib/tools/exports/node/index.js'

export const withExport = (options: ClusterOptions, sources: readonly string[]): ClusterOptions => ({
  ...requireNoConflict(options),
  export: readExport(sources)
})

export function requireNoConflict(options: ClusterOptions): ClusterOptions {
  // `--nodes` has a default, so it is the command's parser that rejects it.
  const conflict = findOptionConflict({ ...options, nodes: undefined })
  if (conflict !== undefined) throw new Error(`beside --from, the option ${conflict.option} ${conflict.problem}`)
  return options
}
