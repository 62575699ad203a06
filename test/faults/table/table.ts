// Runs every fault against every kind of target that it applies to, and checks how the cluster behaves. Without KABUKI_LONG, each row uses
// only one kind of target. ONLY=cut runs the rows whose title contains that text.

import type { Test } from 'tap'
import { isLong } from '../../long.js'
import { dns } from './aims.js'
import { type Row, runRow, tidyUp } from './row.js'
import { apiRows } from './rows/api.js'
import { clockRows } from './rows/clocks.js'
import { diskRows } from './rows/disks.js'
import { linkRows } from './rows/links.js'
import { nodeRows } from './rows/nodes.js'
import { partRows } from './rows/parts.js'
import { podRows } from './rows/pods.js'
import { becomes, type Subject } from './subject.js'
import { runsOn } from './works.js'

export const rows: readonly Row[] = [
  ...partRows, // These rows cover kill and pause.
  ...apiRows,
  ...linkRows,
  ...diskRows,
  ...podRows,
  ...clockRows,
  ...nodeRows
]

const titleOf = ({ fault: { action, ...options }, also = [], mend, isOnce }: Row): string =>
  [
    action,
    ...(isOnce ? ['once'] : []),
    ...also,
    ...Object.entries(options).map(([name, value]) => `${name}=${value}`),
    ...(mend ? ['and', mend] : [])
  ].join(' ')

/** In the short run, every second row uses its first kind of target, with a timed fault. The other rows rotate through the kinds. */
function isInShortForm(row: Row, at: number, count: number): boolean {
  const turn = rows.indexOf(row)
  return row.isCostly !== true && at === (turn % 2 === 1 ? 0 : turn % count)
}

export async function runTable(t: Test, cluster: Subject, queue: Iterable<Row> = rows): Promise<void> {
  await becomes(cluster, () => runsOn(cluster, 'worker-3'), 60_000) // Wait until the cluster is ready, because any row may run first.
  for (const row of queue) {
    const aims = row.aims.filter(family => family !== dns || cluster.threads !== undefined).flatMap(family => Object.entries(family))
    const seenWell = new Set<string>()
    for (const [at, [kind, aimAt]] of aims.entries()) {
      const title = `${titleOf(row)}: ${kind}`
      if (!isLong && !isInShortForm(row, at, aims.length)) continue
      if (!title.includes(process.env.ONLY ?? '')) continue
      const isTimed = at === 0 && row.mend === undefined && row.isOnce !== true
      const failure = await runRow(cluster, row, await aimAt(cluster), isTimed, seenWell).catch((error: Error) => error.message)
      t.equal(failure, undefined, title)
      await tidyUp(cluster)
    }
  }
}
