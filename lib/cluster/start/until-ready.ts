// Waits until a cluster is ready, reports progress, and gives up as soon as the start is known to have failed.

import type { Runtime } from '../../runtime/threads/index.js'
import type { MachinePlan } from '../../topology/index.js'
import { type FactsOf, type Obstacle, Obstacles } from './obstacles.js'
import { Readiness } from './readiness.js'

interface Waiting {
  readonly board: Runtime['facts']
  readonly machines: readonly MachinePlan[]
  /** The store members that have data on disk. In contrast, `stores` returns the members that are running. */
  readonly knownMembers: readonly string[]
  readonly stores: () => readonly string[]
  readonly onProgress: (step: string) => void
  /** How long to wait without any progress. */
  readonly timeoutMs: number
  readonly signal: AbortSignal
}

/** Resolves with the failure if the start fails, and with undefined once the cluster is ready or the signal is aborted. */
export function untilReady(waiting: Waiting): Promise<Obstacle | undefined> {
  const { board, machines, knownMembers, stores, onProgress, timeoutMs, signal } = waiting
  const startedMs = performance.now()
  const factsOf: FactsOf = address => board.of(address)
  const children = machines.flatMap(machine => machine.children)
  const readiness = new Readiness({ machines }, factsOf, stores)
  const obstacles = new Obstacles(children, knownMembers, factsOf)
  return new Promise(resolve => {
    const look = (): void => {
      for (const name of readiness.news()) {
        timer.refresh()
        onProgress(`${name} (${Math.round(performance.now() - startedMs)} ms)`)
      }
      if (readiness.isWhole) {
        for (const warning of obstacles.warnings) onProgress(warning)
        finish()
      } else if (obstacles.fatal !== undefined) finish(obstacles.fatal)
    }
    const changed = (address: string): void => {
      obstacles.changed(address)
      if (readiness.changed(address)) timer.refresh()
      look()
    }
    const died = (address: string, reason: string): void => {
      obstacles.died(address, reason)
      look()
    }
    const late = (): void => {
      const seconds = Math.round((performance.now() - startedMs) / 1000)
      finish({ kind: 'late', text: [`not ready after ${seconds} s: ${readiness.missing}`, ...obstacles.problems].join('; ') })
    }
    const stopped = (): void => finish()
    const finish = (obstacle?: Obstacle): void => {
      clearTimeout(timer)
      signal.removeEventListener('abort', stopped)
      for (const stop of listening) stop()
      resolve(obstacle)
    }
    const timer = setTimeout(late, timeoutMs)
    const listening = [board.listen(changed), board.listenToEnds(died)]
    signal.addEventListener('abort', stopped)
    if (signal.aborted) stopped()
    else look()
  })
}
