// kabuki chaos run: breaks parts of a cluster by chance for a while, and checks meanwhile what its API promises.

import { randomBytes } from 'node:crypto'
import { mkdirSync, writeFileSync } from 'node:fs'
import * as path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { type LiveFault, type LiveFaultKind, liveFaultKinds, planLiveFaults } from '../../../lib/proof/chaos/index.js'
import { type ApiHistory, encodeApiHistory, historyRecords, violationPage } from '../../../lib/proof/check/index.js'
import { Breaker, credentialsOf, findTarget, Round, statusOf, Tally, type Target, targetsOf } from '../../../lib/proof/live/index.js'
import { formatDuration, table } from '../../../lib/runtime/std/index.js'
import { writeTrace } from '../../format/trace-file.js'
import { Interruption } from '../../interruption.js'
import { fail, write, writeError } from '../../output.js'
import { Progress } from '../../progress.js'
import type { CommandOptions } from '../call.js'

export interface ChaosRunOptions extends CommandOptions {
  readonly for: number
  readonly check?: boolean
  readonly seed?: number
  readonly faults?: readonly LiveFaultKind[]
  readonly history?: string
}

interface Violation {
  readonly guarantee: string
  readonly excerpt: string
}

const roundMs = 60_000
const lookEveryMs = 500

export async function chaosRun(options: ChaosRunOptions): Promise<void> {
  const seed = options.seed ?? Math.floor(Math.random() * 2 ** 32)
  const { signal } = new Interruption() // The first heals and leaves.
  const say = (text: string): void => writeError(`${text}\n`)
  const target = await findTarget(options.dataDir, seed, say, signal)
  try {
    const run = new Run(options, seed, target, signal)
    await run.all()
    write(options.output === 'json' ? `${JSON.stringify(run.result(), null, 2)}\n` : run.summary())
    if (run.violations.length > 0) process.exitCode = 1
  } finally {
    await target.stop()
  }
  // Connections that were cut short, and the threads of an own cluster, may hold the process.
  process.exit()
}

class Run {
  readonly violations: Violation[] = []
  readonly #options: ChaosRunOptions
  readonly #seed: number
  readonly #target: Target
  readonly #stopped: AbortSignal
  readonly #tally = new Tally()
  readonly #progress = new Progress()
  readonly #breaker: Breaker
  readonly #startedMs = performance.now()
  readonly #files: string[] = []
  #rounds = 0

  constructor(options: ChaosRunOptions, seed: number, target: Target, stopped: AbortSignal) {
    this.#options = options
    this.#seed = seed
    this.#target = target
    this.#stopped = stopped
    this.#breaker = new Breaker(target)
  }

  async all(): Promise<void> {
    try {
      for (let leftMs = this.#options.for; leftMs > 0 && !this.#stopped.aborted && this.violations.length === 0; leftMs -= roundMs)
        await this.#one(Math.min(leftMs, roundMs), ++this.#rounds)
    } finally {
      this.#progress.end()
    }
  }

  async #one(forMs: number, number: number): Promise<void> {
    const { check, faults = liveFaultKinds } = this.#options
    const seed = (this.#seed + number - 1) >>> 0
    const status = await statusOf(this.#target)
    const plan = planLiveFaults(seed, faults, targetsOf(status), { forMs, scale: status.timeScale })
    if (check !== true) return this.#inflict(plan, forMs, undefined)
    const nodes = status.machines.filter(({ name }) => name.startsWith('worker-')).length
    // Objects of an earlier run would be writes of nobody to the checkers.
    const namespace = `chaos-${seed}-${randomBytes(4).toString('hex')}`
    const isStopped = (): boolean => this.#stopped.aborted
    const round = new Round({ credentials: credentialsOf(status), namespace, seed, nodes, isStopped })
    try {
      await round.start()
      await this.#inflict(plan, forMs, round)
      this.#tell('healed; it has to become what was asked for', round.recorder.operations.length)
      const violations = await round.verdict()
      this.#tally.add(round)
      // Who left before the end did not wait for it to become so.
      if (!isStopped()) this.violations.push(...violations)
      this.#keep(round.recorder, seed, round.isQuiet)
    } finally {
      this.#tell(`removing ${namespace}`, round.recorder.operations.length)
      // The verdict stands all the same.
      await round.remove().catch(error => {
        this.#progress.end()
        fail(error)
      })
    }
  }

  async #inflict(plan: readonly LiveFault[], forMs: number, round: Round | undefined): Promise<void> {
    const over = new AbortController()
    const look = async (): Promise<void> => {
      for (;;) {
        await sleep(lookEveryMs, undefined, { signal: over.signal })
        this.#tally.look(await statusOf(this.#target))
        this.#tell(this.#breaker.drawn.at(-1)?.text ?? '', round?.recorder.operations.length ?? 0)
      }
    }
    const looking = look().catch(() => undefined) // If the cluster is gone, the breaker says so.
    try {
      await this.#breaker.run(plan, forMs, this.#stopped)
    } finally {
      over.abort()
      await looking
    }
  }

  /** How often each kind was drawn. */
  get #faults(): Map<LiveFaultKind, number> {
    const counts = new Map<LiveFaultKind, number>()
    for (const { kind } of this.#breaker.drawn) counts.set(kind, (counts.get(kind) ?? 0) + 1)
    return counts
  }

  #tell(text: string, operations: number): void {
    const at = `${formatDuration(performance.now() - this.#startedMs)} of ${formatDuration(this.#options.for)}`
    this.#progress.tell(`${at}${this.#options.check === true ? `, ${operations} operations` : ''}: ${text}`)
  }

  #keep(history: ApiHistory, seed: number, isQuiet: boolean): void {
    const { history: asked, dataDir } = this.#options
    if (asked === undefined && this.violations.length === 0) return
    const directory = path.resolve(asked ?? path.join(dataDir, 'chaos'))
    mkdirSync(directory, { recursive: true })
    const keep = (name: string, text: string): void => {
      const file = path.join(directory, name)
      writeFileSync(file, text)
      this.#files.push(file)
    }
    const about = `kabuki chaos run, seed ${seed}`
    keep(`seed-${seed}.jsonl`, [...encodeApiHistory(history, { about, quiet: isQuiet }), ''].join('\n'))
    if (this.violations.length === 0) return
    keep(`seed-${seed}.html`, violationPage({ title: about, violations: this.violations, history }))
    const trace = path.join(directory, `seed-${seed}.trace`)
    writeTrace(trace, about, historyRecords(history, this.violations))
    this.#files.push(trace)
  }

  result(): object {
    const { violations } = this
    const ok = violations.length === 0
    const faults = Object.fromEntries(this.#faults)
    const [drawn, refused] = [this.#breaker.drawn, this.#breaker.refused].map(some => some.map(({ text }) => text))
    return { ok, seed: this.#seed, rounds: this.#rounds, ...this.#tally.counts(), faults, drawn, refused, violations, files: this.#files }
  }

  summary(): string {
    const { operations, acknowledged, inDoubt, exercised } = this.#tally.counts()
    const faults = [...this.#faults].map(([kind, count]): string[] => [kind, String(count)])
    const took = formatDuration(performance.now() - this.#startedMs)
    const lines = [
      `seed ${this.#seed}: ${this.#rounds} ${this.#rounds === 1 ? 'round' : 'rounds'} in ${took}`,
      table(['FAULT', 'TIMES'], faults)
    ]
    const { length: refused } = this.#breaker.refused
    if (refused > 0) lines.push(`${refused} of these found nothing to break: -o json names them`)
    if (this.#options.check === true) {
      lines.push(`${operations} operations, ${acknowledged} writes acknowledged, ${inDoubt} in doubt`)
      lines.push(
        table(
          ['EXERCISED', 'TIMES'],
          Object.entries(exercised).map(([what, count]) => [what, String(count)])
        )
      )
      for (const { guarantee, excerpt } of this.violations) lines.push(`broken: ${guarantee}`, excerpt.replaceAll(/^/gm, '    '))
      for (const file of this.#files) lines.push(`kept: ${file}`)
      if (this.violations.length === 0)
        lines.push(this.#stopped.aborted ? 'stopped before the verdict; all is healed' : 'no promise was broken, and all is healed')
    } else lines.push('all is healed; --check tells whether the API kept its promises')
    return `${lines.join('\n')}\n`
  }
}
