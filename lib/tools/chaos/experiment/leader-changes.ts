// Records when another replica of a component begins to lead. A leader that is elected again is no change.

import { awaitResult, type ExperimentHost, sleep, type Task } from './cluster-interface.js'
import { readAtComponentChanges } from './component-changes.js'

export const electedRoles = ['store', 'scheduler', 'controller-manager'] as const

/** A cluster in another process does not report its changes. */
const pollMs = 100

/** Reads the present leader, and returns a task that calls `onChange` for each later one until it is cancelled. */
export function* followLeader(host: ExperimentHost, role: string, onChange: (atMs: number) => void): Task<Task<void>> {
  function* findLeader(): Task<string | undefined> {
    const { parts } = yield* awaitResult(host.topology({ pods: false, zones: false }))
    return parts.find(part => part.role === role && part.isElected === true)?.address
  }
  let known = yield* findLeader()
  function record(leader: string | undefined, atMs: number): void {
    if (leader !== undefined && leader !== known) onChange(atMs)
    known = leader ?? known
  }
  function* poll(): Task<void> {
    for (; ; yield* sleep(host, pollMs)) record(yield* findLeader(), host.nowMs())
  }
  return host.followFacts === undefined ? poll() : readAtComponentChanges(host, findLeader, record)
}
