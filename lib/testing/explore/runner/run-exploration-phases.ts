// Runs an exploration. It learns what the operator does without faults, plans faults from that, runs the plans, and
// confirms any anomalies.
//
// It never leaves a cluster or an operator process behind. On a timeout or a signal, it returns the results so far.

import { setMaxListeners } from 'node:events'
import { availableParallelism } from 'node:os'
import { hasFullLoopbackRange } from '../../../hosts/threads/index.js'
import { busyDetectionWarning, detectOverload, isProgramBusy } from '../../../runtime/platform/index.js'
import { canIsolate } from '../../index.js'
import {
  clockTimeoutNotices,
  describeBrokenMocks,
  describeFacts,
  describeFailedCalls,
  describeUnreadySample,
  tickLeadMs
} from '../analysis/index.js'
import { cacheReference, searchWithCachedReference } from './cached-reference-search.js'
import { ClusterPool } from './cluster-pool.js'
import { type LateWrite, type LearnedReference, learnFromRuns, probeOperator } from './learn-from-fault-free-runs.js'
import { learningBudgetMs } from './learning-budget.js'
import { hasMocks } from './operator-test-cluster.js'
import type { Exploration, SearchOptions } from './options-progress-and-result.js'
import { selectPlans } from './plan-selection.js'
import { Search, type SearchContext, timerMarginMs } from './run-all-plans.js'
import { watchIdleOperator } from './schedule-detection.js'
import { buildFieldPlans, type FieldPlans } from './updates/field-plans.js'

/**
 * The default is just over a minute because kopf, the Python operator framework, retries a failed handler after 60 s.
 */
const recoveryTimeoutDefaultMs = 65_000
/** The initial value for how long the operator must be idle before a step counts as finished. */
const firstQuietMs = 3_000
const learningRoundsMax = 3
/** A run spends most of its time waiting, so several runs can share a core. */
const jobsPerCore = 4
const jobsDefaultMax = 24
const bytesPerJob = 500 << 20

export async function runExploration(input: SearchOptions): Promise<Exploration> {
  const startedMs = performance.now()
  const options = { ...input, program: { ...input.program, isolate: input.program?.isolate ?? (await canIsolate()) } }
  const abortController = new AbortController()
  const signal = AbortSignal.any([abortController.signal, ...(options.signal ? [options.signal] : [])])
  setMaxListeners(0, signal)
  const { forMs = Number.POSITIVE_INFINITY, patienceMs = recoveryTimeoutDefaultMs } = options
  const timer = forMs < 2 ** 31 ? setTimeout(() => abortController.abort(), forMs) : undefined
  const jobs = options.jobs ?? defaultJobs()
  const pool = new ClusterPool(options, jobs, options.jobs === undefined ? jobs >> 1 : 0)
  const notices: string[] = []
  const notice = (text: string): void => {
    notices.push(text)
    options.onProgress?.({ type: 'notice', text })
  }
  pool.notice = notice
  await reportMachineLimits(notice)
  const explorer = new Explorer({ pool, options, signal, patienceMs, notice, deadlineMs: startedMs + forMs })
  let ended: Exploration['ended'] = 'done'
  try {
    await explorer.explore().catch(error => (signal.aborted ? undefined : Promise.reject(error)))
    if (signal.aborted) ended = options.signal?.aborted ? 'interrupted' : 'time'
  } finally {
    clearTimeout(timer)
    abortController.abort()
    await pool.stop()
  }
  const { search } = explorer
  const findings = options.isListOnly ? [] : (search?.findings ?? [])
  const faultFreeRuns = search?.trials.reference.inputRuns ?? []
  const runs = [...faultFreeRuns, ...findings.map(({ run }) => run)]
  const { rights } = pool
  const facts = search === undefined ? [] : describeFacts(search.trials.reference, search.idleMs)
  const plans = search?.planResults(findings) ?? []
  return {
    ended,
    reference: search?.trials.reference,
    firstOmitted: search?.firstOmitted,
    facts,
    plans,
    findings,
    notices: [
      ...notices,
      ...describeFailedCalls(runs.flatMap(({ steps }) => steps)),
      ...[(search && describeUnreadySample(search.trials.reference)) ?? []].flat(),
      ...clockTimeoutNotices([
        ...faultFreeRuns,
        ...findings.flatMap(({ verdict, run }) => (verdict === 'note' ? [] : run))
      ])
    ],
    doubts: hasMocks(options) ? describeBrokenMocks(search?.trials.reference.runs ?? []) : [],
    excused: [...(search?.excused ?? [])].sort(),
    ...(rights && { rights }),
    ...(explorer.fields && { rejectedFields: explorer.fields.rejected }),
    ms: performance.now() - startedMs
  }
}

async function reportMachineLimits(notice: (text: string) => void): Promise<void> {
  const overload = detectOverload()
  if (overload !== undefined) notice(`${overload} This run will be slow.`)
  if ((await isProgramBusy(process.pid)) === undefined) notice(busyDetectionWarning())
  if (!(await hasFullLoopbackRange()))
    notice(
      'On this system, the operator cannot reach the addresses of pods and Services, even with a mock. If it calls them, explore it on Linux.'
    )
}

const defaultJobs = (): number =>
  Math.max(
    1,
    Math.min(jobsDefaultMax, jobsPerCore * availableParallelism(), Math.floor(process.availableMemory() / bytesPerJob))
  )

class Explorer {
  /** The latest search. Earlier ones are discarded. */
  search: Search | undefined
  fields: FieldPlans | undefined
  readonly #context: SearchContext

  constructor(context: SearchContext) {
    this.#context = context
  }

  async explore(): Promise<void> {
    const { pool, options, signal, patienceMs } = this.#context
    if (
      await searchWithCachedReference(this.#context, (learned, isSerial, context) =>
        this.#search(learned, isSerial, true, context)
      )
    )
      return
    this.search = undefined
    options.onProgress?.({ type: 'learning', runs: 0 })
    let untilMs = performance.now() + learningBudgetMs(options)
    const { fixedPorts, silenceMs, run } = await probeOperator(pool, options, patienceMs, signal)
    if (fixedPorts.length > 0) pool.runSerially(`The operator listens on port ${fixedPorts.join(' and ')}`)
    const quietAfter = (ms: number): number =>
      Math.max(Math.min(firstQuietMs, patienceMs), ms > timerMarginMs ? ms + timerMarginMs : 0)
    const [steps, probedMs] = [[run.steps.at(-1)?.name, options.steps.at(-1)?.name], performance.now()]
    const watch = {
      quietMs: quietAfter(silenceMs),
      time: 'skipped',
      untilMs: probedMs + learningBudgetMs(options) / 3
    } as const
    const idle = run.followsClock && (await watchIdleOperator(this.#context, steps, watch))
    const pauseMs = idle !== undefined && idle.silenceMs < patienceMs ? idle.silenceMs : 0
    let [schedule, quietMs] = [idle?.schedule, quietAfter(Math.max(silenceMs, pauseMs))]
    untilMs += performance.now() - probedMs
    for (let count = 1; ; count++) {
      if (schedule !== undefined) quietMs = Math.max(schedule.delayMs + tickLeadMs + timerMarginMs, quietMs)
      const [result] = await Promise.all([
        learnFromRuns(pool, options, quietMs, signal, untilMs, schedule),
        this.#planFields()
      ])
      const learned = { ...result, idleMs: idle?.idleMs }
      // The cache only knows from the ports that runs cannot overlap.
      if ('reference' in learned && (!pool.isSerial || fixedPorts.length > 0))
        cacheReference(this.#context, learned, fixedPorts)
      const lateWrite =
        'reference' in learned ? await this.#search(learned, pool.isSerial, count < learningRoundsMax) : learned
      if (lateWrite === undefined) return
      this.search = undefined
      const why = `the operator wrote ${Math.round(lateWrite.silenceMs / 1_000)} s after step ${lateWrite.step} seemed to be over`
      options.onProgress?.({ type: 'learning', runs: 0, why })
      const mayTick = count === 1 && !run.followsClock && lateWrite.hasCreated
      const found = mayTick
        ? (await watchIdleOperator(this.#context, [lateWrite.step], { quietMs, time: 'real' })).schedule
        : undefined
      if (found === undefined) quietMs = Math.max(quietMs, lateWrite.silenceMs) + timerMarginMs
      else [schedule, untilMs] = [found, performance.now() + learningBudgetMs(options) + 2 * found.periodMs]
    }
  }

  async #planFields(): Promise<void> {
    const { pool, options, signal } = this.#context
    if (options.fields === true) this.fields ??= await buildFieldPlans(pool, options, signal)
  }

  async #search(
    learned: LearnedReference,
    isSerial: boolean,
    checksLateWrites: boolean,
    context = this.#context
  ): Promise<LateWrite | undefined> {
    const { options } = this.#context
    await this.#planFields()
    if (learned.firstOmitted !== undefined)
      context.notice(
        `The runs without faults took too much of the time limit, so the steps from ${learned.firstOmitted} on are not tested. Increase --for.`
      )
    for (const text of describeFacts(learned.reference, learned.idleMs)) options.onProgress?.({ type: 'notice', text })
    const { updates, faults } = selectPlans(learned.reference, options, this.fields?.plans)
    const plans = { updates, faults: faults.filter(({ kind }) => kind !== 'leader' || !isSerial) }
    options.onProgress?.({ type: 'planned', plans: updates.length + plans.faults.length })
    this.search = new Search(context, learned, plans)
    return options.isListOnly ? undefined : this.search.runAll(checksLateWrites)
  }
}
