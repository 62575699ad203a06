// Reads the components again at each change of their roles, terms and leaders. A poll would learn of a change up to a
// tenth of a second late, which is as long as some elections take.

import type { ActorFacts } from '../../../runtime/actor/index.js'
import type { ExperimentHost, Task } from './cluster-interface.js'

const standingOf = (facts: ActorFacts | undefined): string =>
  facts === undefined ? 'down' : JSON.stringify([facts.role, facts.leader, facts.term, facts.down])

/** Passes the results to `onRead` in order, each with the time of its change, until the task is cancelled. */
export function* readAtComponentChanges<R>(
  host: ExperimentHost,
  read: () => Task<R>,
  onRead: (result: R, atMs: number) => void
): Task<void> {
  const standings = new Map<string, string>()
  const reads: { readonly atMs: number; readonly task: Task<R>; readonly first: IteratorResult<void, R> }[] = []
  const stop = host.followFacts?.((address, facts) => {
    const standing = standingOf(facts)
    if (standings.get(address) === standing) return
    standings.set(address, standing)
    // The read starts here, so that it sees the components as they are after this very change.
    const task = read()
    reads.push({ atMs: host.nowMs(), task, first: task.next() })
  })
  try {
    for (; ; yield)
      for (let next = reads.shift(); next !== undefined; next = reads.shift())
        onRead(next.first.done === true ? next.first.value : yield* next.task, next.atMs)
  } finally {
    stop?.()
  }
}
