// `kabuki chaos … --wait` injects a fault and reports its effects until the cluster recovers or the time is up.

import { setTimeout as sleep } from 'node:timers/promises'
import type { Fault, FaultList, Injected } from '../../../lib/faults/index.js'
import type { FirstWrite } from '../../../lib/hosts/threads/index.js'
import { type FaultImpact, isSettled } from '../../../lib/observability/history/story/index.js'
import { lagMsMax } from '../../../lib/tools/dashboard/stream/index.js'
import { exitCodeOf } from '../../../lib/tools/findings/index.js'
import { FaultReportLines, faultReportJson, milestoneLines, verdictLines } from '../../format/fault-report.js'
import { Interruption } from '../../interrupt-signals.js'
import { wrapOnTerminal } from '../../output.js'
import { type CommandOptions, callCluster, printResult } from '../control-client.js'
import { requestDashboardUrls } from '../dashboard.js'
import { StreamFollower } from './dashboard-stream-follower.js'

export interface WaitOptions extends CommandOptions {
  readonly timeout?: number
}

/** How long to wait for recovery after the fault's `--for` has passed, unless `--timeout` is set. */
const recoveryMs = 60_000
const pollMs = 100
const catchUpMs = 60_000

export async function injectAndWait(
  fault: Fault,
  options: WaitOptions,
  inject: () => Promise<Injected>
): Promise<void> {
  const { page } = await requestDashboardUrls(options).catch((error: Error) => {
    throw /has no (page|dashboard)/.test(error.message)
      ? new Error(`no fault was injected: --wait needs the dashboard: ${error.message}`)
      : error
  })
  const follower = new StreamFollower(page)
  try {
    await callCluster(options, 'firstWrite', {})
    await waitUntilCaughtUp(follower)
    const { signal } = new Interruption()
    const injected = await inject()
    const printLines = (lines: readonly string[]): void =>
      void (options.output !== 'json' && lines.length > 0 && printResult(options, {}, lines.join('\n')))
    printLines([wrapOnTerminal(injected.done)])
    const lines = new FaultReportLines()
    const timeoutMs = options.timeout ?? (fault.forMs ?? 0) + recoveryMs
    const untilMs = performance.now() + timeoutMs + lagMsMax
    for (let write: FirstWrite | null = null; ; await sleep(pollMs)) {
      if (write?.atUs === undefined)
        write = (await callCluster<FirstWrite | null>(options, 'firstWrite', { id: injected.id })) ?? write
      if (write === null) throw new Error(`${injected.id} began too long ago to report on it: try \`kabuki status\``)
      const report = await buildFaultReport(follower, write, injected.id, options)
      const isTimeUp = report.untilUs - report.fromUs >= timeoutMs * 1000 || performance.now() > untilMs
      const isLast = isSettled(report) || signal.aborted || isTimeUp
      printLines([...lines.next(report, isLast), ...follower.lagLines(isLast)])
      if (!isLast) continue
      const verdict = verdictLines(report, report.isInForce ? [injected.id] : [])
      const text = [...milestoneLines(report), ...verdict].join('\n')
      printResult(
        options,
        { ...injected, ...faultReportJson(report), isInForce: report.isInForce, lagMs: follower.lagMs ?? null },
        text
      )
      if (report.recoveredUs === undefined) process.exitCode ||= exitCodeOf('failed')
      return
    }
  } finally {
    follower.stop()
  }
}

/**
 * Waits until the follower has caught up. If it keeps lagging, the fault is injected anyway and the report mentions the
 * lag.
 */
async function waitUntilCaughtUp(follower: StreamFollower): Promise<void> {
  for (const untilMs = performance.now() + catchUpMs; performance.now() < untilMs; await sleep(pollMs / 2))
    if (follower.lagMs !== undefined && follower.lagMs <= lagMsMax) return
  if (follower.receivedUntilUs !== undefined) return
  const reason = follower.failure === '' ? '' : ` (${follower.failure})`
  throw new Error(
    `no fault was injected: the cluster's state did not load in ${catchUpMs / 1000} s${reason}: try \`kabuki status\``
  )
}

async function buildFaultReport(
  follower: StreamFollower,
  write: FirstWrite,
  id: string,
  options: CommandOptions
): Promise<FaultImpact & { readonly isInForce: boolean }> {
  const { faults, ended } = await callCluster<FaultList>(options, 'faults', {})
  const isActive = faults.some(record => record.id === id)
  const { sinceMs = 0, endedMs = sinceMs } = ended.findLast(record => record.id === id) ?? {}
  const endUs = isActive ? undefined : write.action.atUs + (endedMs - sinceMs) * 1000
  return {
    ...follower.aftermath.impactOf(write.action, endUs, write, follower.receivedUntilUs ?? 0),
    isInForce: isActive
  }
}
