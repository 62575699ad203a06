// `kabuki chaos … --wait` injects a fault and reports its effects until the cluster recovers or the time is up.

import { setTimeout as sleep } from 'node:timers/promises'
import type { FirstWrite } from '../../../lib/cluster/index.js'
import { lagMsMax } from '../../../lib/dashboard/stream/index.js'
import { type FaultAccount, isSettled } from '../../../lib/dashboard/views/index.js'
import type { Fault, FaultList, Injected } from '../../../lib/faults/index.js'
import { milestoneLines, StoryLines, storyJson, verdictLines } from '../../format/story.js'
import { Interruption } from '../../interruption.js'
import { foldedOnTerminal } from '../../output.js'
import { type CommandOptions, call, print } from '../call.js'
import { pageOf } from '../dashboard.js'
import { Follower } from './follower.js'

export interface WaitOptions extends CommandOptions {
  readonly timeout?: number
}

/** How long to wait for recovery after the fault's `--for` has passed, unless `--timeout` is set. */
const recoveryMs = 60_000
const lookMs = 100
const catchUpMs = 60_000

export async function injectAndWait(fault: Fault, options: WaitOptions, inject: () => Promise<Injected>): Promise<void> {
  const { page } = await pageOf(options).catch((error: Error) => {
    throw /has no (page|dashboard)/.test(error.message)
      ? new Error(`no fault was injected: --wait needs the dashboard: ${error.message}`)
      : error
  })
  const follower = new Follower(page)
  try {
    await call(options, 'firstWrite', {})
    await caughtUp(follower)
    const { signal } = new Interruption()
    const injected = await inject()
    const say = (lines: readonly string[]): void =>
      void (options.output !== 'json' && lines.length > 0 && print(options, {}, lines.join('\n')))
    say([foldedOnTerminal(injected.done)])
    const lines = new StoryLines()
    const timeoutMs = options.timeout ?? (fault.forMs ?? 0) + recoveryMs
    const untilMs = performance.now() + timeoutMs + lagMsMax
    for (let write: FirstWrite | null = null; ; await sleep(lookMs)) {
      if (write?.atUs === undefined) write = (await call<FirstWrite | null>(options, 'firstWrite', { id: injected.id })) ?? write
      if (write === null) throw new Error(`${injected.id} began too long ago to report on it: try \`kabuki status\``)
      const account = await accountOf(follower, write, injected.id, options)
      const isTimeUp = account.untilUs - account.fromUs >= timeoutMs * 1000 || performance.now() > untilMs
      const isLast = isSettled(account) || signal.aborted || isTimeUp
      say([...lines.next(account, isLast), ...follower.lagLines(isLast)])
      if (!isLast) continue
      const text = [...milestoneLines(account), ...verdictLines(account, account.isInForce ? [injected.id] : [])].join('\n')
      print(options, { ...injected, ...storyJson(account), isInForce: account.isInForce, lagMs: follower.lagMs ?? null }, text)
      if (account.wellUs === undefined) process.exitCode ||= 1
      return
    }
  } finally {
    follower.stop()
  }
}

/** Waits until the follower has caught up. If it keeps lagging, the fault is injected anyway and the report mentions the lag. */
async function caughtUp(follower: Follower): Promise<void> {
  for (const untilMs = performance.now() + catchUpMs; performance.now() < untilMs; await sleep(lookMs / 2))
    if (follower.lagMs !== undefined && follower.lagMs <= lagMsMax) return
  if (follower.knownUs !== undefined) return
  const reason = follower.failure === '' ? '' : ` (${follower.failure})`
  throw new Error(`no fault was injected: the cluster's state did not load in ${catchUpMs / 1000} s${reason}: try \`kabuki status\``)
}

async function accountOf(
  follower: Follower,
  write: FirstWrite,
  id: string,
  options: CommandOptions
): Promise<FaultAccount & { readonly isInForce: boolean }> {
  const { faults, ended } = await call<FaultList>(options, 'faults', {})
  const isInForce = faults.some(record => record.id === id)
  const { sinceMs = 0, endedMs = sinceMs } = ended.findLast(record => record.id === id) ?? {}
  const endUs = isInForce ? undefined : write.action.atUs + (endedMs - sinceMs) * 1000
  return { ...follower.aftermath.accountOf(write.action, endUs, write, follower.knownUs ?? 0), isInForce }
}
