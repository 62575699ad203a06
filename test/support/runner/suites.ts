// Divides test files among processes. Starting a process costs more CPU time than most files need, so the files of a
// folder share one, as do those that share a cluster. The division is
// the same on every machine.

import { usesSharedCluster } from './test-files.js'

export interface Suite {
  readonly files: readonly string[]
  /** Its tests start few threads, so V8 options help it. With such options, each new thread starts more slowly. */
  readonly isSingleThreaded: boolean
}

/** In a shared process, a test whose title is a file's name and this suffix follows the file's tests. */
export const cleanUpSuffix = ' cleans up'

interface Row {
  readonly folders: RegExp
  readonly isSingleThreaded?: true
  /** Each file gets its own process, because it starts clusters, uses all cores, or exits the process. */
  readonly isIsolated?: true
}

/**
 * A file belongs to the first row that matches its path, without `unit/`. The processes start in this order, so the
 * longest come first.
 */
const rows: readonly Row[] = [
  { folders: /^simulation\/(matrix|probes)/, isIsolated: true, isSingleThreaded: true },
  { folders: /^(bin\/study\.|e2e\/(chaos-findings|lose-a-leader))/, isIsolated: true },
  { folders: /^kubernetes\/apiserver\// },
  { folders: /^(simulation|faults)\//, isSingleThreaded: true },
  { folders: /^(runtime\/sim|tools\/sim-command|hosts\/simulator|observability\/history)\//, isSingleThreaded: true },
  { folders: /^(tools\/checkers|tools\/chaos|testing\/explore)\//, isSingleThreaded: true },
  { folders: /^(e2e\/|mutation\/|containers\/contract\/|kubernetes\/kubelet\/.*-on-threads)/, isIsolated: true },
  { folders: /^kubernetes\//, isSingleThreaded: true },
  { folders: /^runtime\// },
  { folders: /^containers\// },
  { folders: /^io\// },
  { folders: /^store\/storage\// },
  { folders: /^store\//, isSingleThreaded: true },
  { folders: /^tools\/dashboard\//, isSingleThreaded: true },
  { folders: /^docs\//, isIsolated: true },
  { folders: /^(bin|build|hosts\/threads|testing|support)\// },
  { folders: /^/, isSingleThreaded: true }
]

const rowOf = (file: string): Row | undefined => rows.find(({ folders }) => folders.test(file.replace(/^unit\//, '')))

export function suitesOf(files: readonly string[]): Suite[] {
  return rows.flatMap(row => {
    const own = files.filter(file => rowOf(file) === row)
    const groups = Map.groupBy(own, file => (row.isIsolated && !usesSharedCluster(file) ? file : 'shared'))
    return Array.from(groups.values(), files => ({ files, isSingleThreaded: row.isSingleThreaded === true }))
  })
}
