// Reports the effects of faults while `kabuki up` runs in the foreground, regardless of which client injects them. This
// module is loaded at the first fault, and follows the cluster only until it recovers.

import { setTimeout as sleep } from 'node:timers/promises'
import type { FaultList } from '../../../lib/faults/index.js'
import {
  type Cluster,
  type FirstWrite,
  handleControlRequest,
  type LoggedAction
} from '../../../lib/hosts/threads/index.js'
import { isSettled } from '../../../lib/observability/history/story/index.js'
import { FaultReportLines, milestoneLines, verdictLines } from '../../format/fault-report.js'
import { StreamFollower } from '../chaos/dashboard-stream-follower.js'

/** How long to keep following after the last fault. A dead node's pods are replaced after six minutes. */
const followMsMax = 10 * 60_000
const pollIntervalMs = 500

/** The report in progress: its latest action, and how many of its actions were faults. */
interface ActiveReport {
  last: LoggedAction
  faults: number
}

export class FaultReporter {
  readonly #cluster: Cluster
  readonly #print: (text: string) => void
  #faultMs = 0
  #report: ActiveReport | undefined

  constructor(cluster: Cluster, print: (text: string) => void) {
    this.#cluster = cluster
    this.#print = print
  }

  /** Called when a fault or a heal begins. It joins the report in progress, if there is one. */
  async handleAction(logged: LoggedAction): Promise<void> {
    this.#faultMs = performance.now()
    const { dashboardUrl } = this.#cluster
    const report = this.#report ?? { last: logged, faults: 0 }
    report.last = logged
    if (logged.action.isHarm) report.faults++
    if (this.#report !== undefined || dashboardUrl === undefined) return
    this.#report = report
    const follower = new StreamFollower(dashboardUrl, logged.action.atUs)
    try {
      await this.#printReport(follower, logged, report)
    } finally {
      follower.stop()
      this.#report = undefined
    }
  }

  async #printReport(follower: StreamFollower, first: LoggedAction, report: Readonly<ActiveReport>): Promise<void> {
    const lines = new FaultReportLines()
    let write: FirstWrite = { action: first.action, isAffected: false }
    for (this.#print(''); !this.#cluster.isStopping; await sleep(pollIntervalMs)) {
      if (write.atUs === undefined)
        write = (await this.#call<FirstWrite | null>('firstWrite', { id: first.record.id, ifConcerned: true })) ?? write
      const { faults, ended } = await this.#call<FaultList>('faults', {})
      // The last action has both a trace time and a wall-clock time, so we use it to convert the faults' end times to
      // trace time.
      const { action, record } = report.last
      const endUs = action.atUs + Math.max(0, ...ended.map(({ endedMs = 0 }) => endedMs - record.sinceMs)) * 1000
      const summary = follower.aftermath.impactOf(
        first.action,
        faults.length > 0 ? undefined : endUs,
        write,
        follower.receivedUntilUs ?? 0
      )
      const isLast = isSettled(summary) || performance.now() - this.#faultMs > followMsMax
      for (const line of [...lines.next(summary, isLast), ...follower.lagLines(isLast)]) this.#print(line)
      if (!isLast) continue
      // With several faults, a new leader or first write cannot be attributed to one of them.
      const milestones = report.faults === 1 && first.action.isHarm ? milestoneLines(summary) : []
      const activeIds = faults.map(({ id }) => id)
      return this.#print([...milestones, ...verdictLines(summary, activeIds)].join('\n'))
    }
  }

  #call<T>(method: string, params: object): Promise<T> {
    return handleControlRequest(this.#cluster, { method, params }) as Promise<T>
  }
}
