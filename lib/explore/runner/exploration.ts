// Runs an exploration. It learns what the operator does without faults, plans faults from that, runs the plans, and
// confirms any anomalies.
//
// It never leaves a cluster or an operator process behind. On a timeout or a signal, it returns the results so far.

import { setMaxListeners } from 'node:events'
import { availableParallelism, freemem } from 'node:os'
import { canIsolate } from '../../testing/index.js'
import { keep, searchKept } from './kept-search.js'
import { type LateWrite, type Learned, learnFrom, probe } from './learning.js'
import type { Exploration, SearchOptions } from './options.js'
import { overloadText } from './overload.js'
import { plansFor } from './plan-choice.js'
import { Pool } from './pool.js'
import { marginMs, Search, type Setting } from './search.js'
import { type FieldPlans, fieldPlansOf } from './updates/field-plans.js'

/** The default is just over a minute because kopf, the Python operator framework, retries a failed handler after 60 s. */
const patienceDefaultMs = 65_000
/** The initial value for how long the operator must be idle before a step counts as finished. */
const firstQuietMs = 3_000
const learningRoundsMax = 3
/** A run spends most of its time waiting, so several runs can share a core. */
const jobsPerCore = 4
const jobsDefaultMax = 24
const bytesPerJob = 500 << 20

export async function exploreWith(given: SearchOptions): Promise<Exploration> {
  const beganMs = performance.now()
  const options = { ...given, program: { ...given.program, isolate: given.program?.isolate ?? (await canIsolate()) } }
  const ending = new AbortController()
  const signal = AbortSignal.any([ending.signal, ...(options.signal ? [options.signal] : [])])
  setMaxListeners(0, signal)
  const { forMs = Number.POSITIVE_INFINITY, patienceMs = patienceDefaultMs } = options
  const timer = forMs < 2 ** 31 ? setTimeout(() => ending.abort(), forMs) : undefined
  const jobs = options.jobs ?? defaultJobs()
  const pool = new Pool(options, jobs, options.jobs === undefined ? jobs >> 1 : 0)
  const notices: string[] = []
  const notice = (text: string): void => {
    notices.push(text)
    options.onProgress?.({ type: 'notice', text })
  }
  pool.notice = notice
  const overload = overloadText()
  if (overload !== undefined) notice(`${overload} This run will be slow.`)
  const explorer = new Explorer({ pool, options, signal, patienceMs, notice, deadlineMs: beganMs + forMs })
  let ended: Exploration['ended'] = 'done'
  try {
    await explorer.explore().catch(error => (signal.aborted ? undefined : Promise.reject(error)))
    if (signal.aborted) ended = options.signal?.aborted ? 'interrupted' : 'time'
  } finally {
    clearTimeout(timer)
    ending.abort()
    await pool.stop()
  }
  const { search } = explorer
  const findings = search?.findings ?? []
  const { rights } = pool
  const plans = search?.resultsBy(findings) ?? []
  return {
    ended,
    reference: search?.trials.reference,
    plans,
    findings,
    notices,
    ...(rights && { rights }),
    ...(explorer.fields && { rejectedFields: explorer.fields.rejected }),
    ms: performance.now() - beganMs
  }
}

const defaultJobs = (): number =>
  Math.max(
    1,
    Math.min(jobsDefaultMax, jobsPerCore * availableParallelism(), Math.floor((process.availableMemory?.() ?? freemem()) / bytesPerJob))
  )

class Explorer {
  /** The latest search. Earlier ones are discarded. */
  search: Search | undefined
  fields: FieldPlans | undefined
  readonly #setting: Setting

  constructor(setting: Setting) {
    this.#setting = setting
  }

  async explore(): Promise<void> {
    const { pool, options, signal, patienceMs } = this.#setting
    if (await searchKept(this.#setting, (learned, isAlone, setting) => this.#search(learned, isAlone, true, setting))) return
    this.search = undefined
    options.onProgress?.({ type: 'learning', runs: 0 })
    const { fixedPorts, silenceMs } = await probe(pool, options, patienceMs, signal)
    if (fixedPorts.length > 0) {
      pool.size = 1
      pool.spare = 0
      this.#setting.notice(
        `The operator listens on port ${fixedPorts.join(' and ')}, so runs cannot overlap. Use {port} in its command to go faster.`
      )
    }
    let quietMs = Math.max(Math.min(firstQuietMs, patienceMs), silenceMs > marginMs ? silenceMs + marginMs : 0)
    for (let count = 1; ; count++) {
      const [learned] = await Promise.all([learnFrom(pool, options, quietMs, signal), this.#planFields()])
      if ('reference' in learned) keep(this.#setting, learned, fixedPorts)
      const late = 'reference' in learned ? await this.#search(learned, fixedPorts.length > 0, count < learningRoundsMax) : learned
      if (late === undefined) return
      this.search = undefined
      quietMs = Math.max(quietMs, late.silenceMs) + marginMs
      const why = `the operator wrote ${Math.round(late.silenceMs / 1_000)} s after step ${late.step} seemed to be over`
      options.onProgress?.({ type: 'learning', runs: 0, why })
    }
  }

  async #planFields(): Promise<void> {
    const { pool, options, signal } = this.#setting
    if (options.fields === true) this.fields ??= await fieldPlansOf(pool, options, signal)
  }

  async #search(learned: Learned, isAlone: boolean, checksLateWrites: boolean, setting = this.#setting): Promise<LateWrite | undefined> {
    const { options } = this.#setting
    await this.#planFields()
    const { updates, faults } = plansFor(learned.reference, options, this.fields?.plans)
    const plans = { updates, faults: faults.filter(({ kind }) => kind !== 'leader' || !isAlone) }
    options.onProgress?.({ type: 'planned', plans: updates.length + plans.faults.length, reference: learned.reference })
    this.search = new Search(setting, learned, plans)
    return options.isListOnly ? undefined : this.search.runAll(checksLateWrites)
  }
}
