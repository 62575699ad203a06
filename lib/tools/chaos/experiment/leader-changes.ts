// Records when another replica of a component begins to lead. A leader that is elected again is no change.

import { awaitResult, type ExperimentHost, sleep, type Task } from './cluster-interface.js'

export const electedRoles = ['store', 'scheduler', 'controller-manager'] as const

const pollMs = 100

/** Reads the present leader, and returns a task that calls `onChange` for each later one until it is cancelled. */
export function* followLeader(host: ExperimentHost, role: string, onChange: () => void): Task<Task<void>> {
  function* findLeader(): Task<string | undefined> {
    const { parts } = yield* awaitResult(host.topology({ pods: false, zones: false }))
    return parts.find(part => part.role === role && part.isElected === true)?.address
  }
  function* follow(initial: string | undefined): Task<void> {
    let known = initial
    for (; ; yield* sleep(host, pollMs)) {
      const leader = (yield* findLeader()) ?? known
      if (leader !== known) onChange()
      known = leader
    }
  }
  return follow(yield* findLeader())
}
