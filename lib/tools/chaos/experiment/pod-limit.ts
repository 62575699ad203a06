// Ends a run without a verdict when its cluster has too many pods, whatever has created them. It reads the store, so it
// adds no load to the API, and works while the API is down.

import type { Pod } from '../../../kubernetes/kinds/index.js'
import { type ExperimentHost, ExperimentRunError, type PendingResult, sleep, type Task } from './cluster-interface.js'
import { podsMax } from './experiment-size.js'

type CountingHost = Pick<ExperimentHost, 'nowMs' | 'countStored' | 'storedObjects'>

const checkIntervalMs = 1_000

/** The pods that a shared cluster has at the start do not count. */
export function* withPodLimit<R>(host: CountingHost, task: Task<R>, limit = podsMax): Task<R> {
  const initialCount = yield* valueOrUndefined(host.countStored('pods'))
  const check = (): Task<void> => checkPodCount(host, initialCount ?? 0, limit)
  const checks = repeat(host, check)
  try {
    for (; ; yield) {
      const next = task.next()
      if (next.done === true) {
        yield* check()
        return next.value
      }
      checks.next()
    }
  } finally {
    task.return(undefined as R)
  }
}

function* repeat(host: CountingHost, check: () => Task<void>): Task<void> {
  for (;;) {
    yield* sleep(host, checkIntervalMs)
    yield* check()
  }
}

/** Counting keys is cheap, so the pods are read only if there are too many keys. */
function* checkPodCount(host: CountingHost, initialCount: number, limit: number): Task<void> {
  const storedCount = yield* valueOrUndefined(host.countStored('pods'))
  if (storedCount === undefined || storedCount - initialCount <= limit) return
  const pods = (yield* valueOrUndefined(host.storedObjects('pods'))) as readonly Pod[] | undefined
  const count = (pods?.filter(isActive).length ?? storedCount) - initialCount
  if (count > limit)
    throw new ExperimentRunError(
      `an experiment can run at most ${limit} pods, and this one has reached ${count}: lower the replicas, or look for what keeps creating pods`
    )
}

/** A pod that has ended or is being deleted does not count, so that a Job or a drain at the limit can replace it. */
const isActive = ({ metadata, status }: Pod): boolean =>
  metadata.deletionTimestamp === undefined && status?.phase !== 'Succeeded' && status?.phase !== 'Failed'

/** A fault may have made the store unreadable, which is no reason to end the run. */
function* valueOrUndefined<V>(pending: PendingResult<V>): Task<V | undefined> {
  while (!pending.done) yield
  return pending.value
}
