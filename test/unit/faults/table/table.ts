// Runs every fault against every kind of target that it applies to, and checks how the cluster behaves. Without
// KABUKI_LONG, costly rows are skipped, and each other row uses only one kind of target. ONLY=cut runs the rows whose
// title contains that text.

import type { Test } from 'tap'
import { isLong } from '../../../support/long.js'
import { type ClusterUnderTest, eventually } from './cluster-under-test.js'
import { canRunPodOn } from './health-checks.js'
import { cleanUp, type FaultRow, runRow } from './row-runner.js'
import { apiRows } from './rows/api.js'
import { clockRows } from './rows/clocks.js'
import { componentRows, stopRows } from './rows/components.js'
import { diskRows } from './rows/disks.js'
import { floodRows } from './rows/floods.js'
import { linkRows } from './rows/links.js'
import { nodeRows } from './rows/nodes.js'
import { podRows } from './rows/pods.js'
import { dns } from './target-cases.js'

export const rows: readonly FaultRow[] = [
  ...componentRows, // These rows cover kill and pause.
  ...apiRows,
  ...linkRows,
  ...diskRows,
  ...podRows,
  ...clockRows,
  ...nodeRows,
  ...stopRows,
  ...floodRows
]

const titleOf = ({ fault: { action, ...options }, extraArguments = [], healAction, isOnce }: FaultRow): string =>
  [
    action,
    ...(isOnce ? ['once'] : []),
    ...extraArguments,
    ...Object.entries(options).map(([name, value]) => `${name}=${value}`),
    ...(healAction ? ['and', healAction] : [])
  ].join(' ')

/**
 * In the short run, every second row uses its first kind of target, which is the only kind that can get a timed fault.
 * The other rows rotate through the kinds. Costly rows are skipped.
 */
function isInShortRun(row: FaultRow, caseIndex: number, count: number): boolean {
  const rowIndex = rows.indexOf(row)
  return row.isCostly !== true && caseIndex === (rowIndex % 2 === 1 ? 0 : rowIndex % count)
}

/**
 * The simulator tries every kind of target. On threads, where a case takes seconds, the rows take turns with all but
 * the first.
 */
const isInRunOnThreads = (row: FaultRow, caseIndex: number): boolean =>
  caseIndex === 0 || (caseIndex + rows.indexOf(row)) % 4 === 0

export async function runTable(t: Test, cluster: ClusterUnderTest, queue: Iterable<FaultRow> = rows): Promise<void> {
  // Wait until the cluster is ready, because any row may run first.
  await eventually(cluster, () => canRunPodOn(cluster, 'worker-3'), 60_000)
  for (const row of queue) {
    const cases = row.targetCases
      .filter(family => family !== dns || cluster.threads !== undefined)
      .flatMap(family => Object.entries(family))
    const knownHealthy = new Set<string>()
    for (const [caseIndex, [kind, buildCase]] of cases.entries()) {
      const title = `${titleOf(row)}: ${kind}`
      if (!isLong && !isInShortRun(row, caseIndex, cases.length)) continue
      if (cluster.threads !== undefined && !(kind in dns) && !isInRunOnThreads(row, caseIndex)) continue
      if (!title.includes(process.env.ONLY ?? '')) continue
      const isTimed = caseIndex === 0 && row.healAction === undefined && row.isOnce !== true
      const failure = await runRow(cluster, row, await buildCase(cluster), isTimed, knownHealthy).catch(
        (error: Error) => error.message
      )
      t.equal(failure, undefined, title, failure && { status: await cluster.describe?.() })
      await cleanUp(cluster)
    }
  }
}
