// Waits until a cluster is ready, reports progress, and gives up as soon as the start is known to have failed.
//
// A cluster that an admission webhook blocks counts as started once its API serves, because only the user can unblock
// it.

import type { MachineSpec } from '../../../kubernetes/topology/index.js'
import type { Runtime } from '../../../runtime/threads/index.js'
import { ClusterReadiness } from './readiness.js'
import { type FactsLookup, type StartupFailure, StartupFailureDetector } from './startup-failures.js'

interface WaitOptions {
  readonly board: Runtime['facts']
  readonly machines: readonly MachineSpec[]
  /**
   * The store members that have ever saved data, even if their files are gone. In contrast, `stores` returns the
   * members that are running.
   */
  readonly knownMembers: readonly string[]
  readonly stores: () => readonly string[]
  readonly onProgress: (step: string) => void
  /** How long to wait without any progress. */
  readonly timeoutMs: number
  readonly signal: AbortSignal
}

/** How long a webhook may reject writes before the wait ends. Its own pod may be about to start. */
const webhookPatienceMs = 3_000

/**
 * Resolves with the failure if the start fails, and with undefined once the cluster is ready or the signal is aborted.
 */
export function waitUntilReady(options: WaitOptions): Promise<StartupFailure | undefined> {
  const { board, machines, knownMembers, stores, onProgress, timeoutMs, signal } = options
  const startedMs = performance.now()
  const factsOf: FactsLookup = address => board.of(address)
  const children = machines.flatMap(machine => machine.children)
  const readiness = new ClusterReadiness({ machines }, factsOf, stores)
  const failures = new StartupFailureDetector(children, knownMembers, factsOf)
  return new Promise(resolve => {
    let webhookTimer: NodeJS.Timeout | undefined
    const onWebhookTimeout = (): void => {
      webhookTimer = undefined
      if (readiness.blockingWebhook !== undefined) finish()
    }
    const check = (): void => {
      for (const name of readiness.takeNewMilestones()) {
        timer.refresh()
        onProgress(`${name} (${Math.round(performance.now() - startedMs)} ms)`)
      }
      if (readiness.isClusterReady) {
        for (const warning of failures.warnings) onProgress(warning)
        finish()
      } else if (failures.fatal !== undefined) finish(failures.fatal)
      else if (readiness.blockingWebhook !== undefined) webhookTimer ??= setTimeout(onWebhookTimeout, webhookPatienceMs)
    }
    const onFactsChange = (address: string): void => {
      failures.handleFactsChange(address)
      if (readiness.handleFactsChange(address)) timer.refresh()
      check()
    }
    const onExit = (address: string, reason: string): void => {
      failures.handleExit(address, reason)
      check()
    }
    const onTimeout = (): void => {
      const seconds = Math.round((performance.now() - startedMs) / 1000)
      finish({
        kind: 'late',
        text: [`not ready after ${seconds} s: ${readiness.missing}`, ...failures.problems].join('; ')
      })
    }
    const onAbort = (): void => finish()
    const finish = (failure?: StartupFailure): void => {
      clearTimeout(timer)
      clearTimeout(webhookTimer)
      signal.removeEventListener('abort', onAbort)
      for (const stop of subscriptions) stop()
      resolve(failure)
    }
    const timer = setTimeout(onTimeout, timeoutMs)
    const subscriptions = [board.listen(onFactsChange), board.listenToEnds(onExit)]
    signal.addEventListener('abort', onAbort)
    if (signal.aborted) onAbort()
    else check()
  })
}
