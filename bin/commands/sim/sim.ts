// `kabuki sim` runs built-in workloads in the simulator, one seed or many in parallel, and shrinks the seeds that fail.

import { accessSync, constants } from 'node:fs'
import { cpus } from 'node:os'
import * as path from 'node:path'
import { readFaultNames } from '../../../lib/faults/index.js'
import { formatDuration, getOwn } from '../../../lib/runtime/std/index.js'
import { SeedPool } from '../../../lib/runtime/threads/seed-pool.js'
import {
  type Done,
  type Failing,
  type Found,
  Here,
  isSound,
  type Lot,
  nothingChecked,
  search,
  shrunk,
  writeFailure
} from '../../../lib/seed-search/index.js'
import { seedPoolUrl, seedsUrlOf } from '../../../lib/simulation/node/index.js'
import {
  commandOf,
  isFailing,
  isWorkload,
  type Judged,
  type RunOptions,
  type WorkloadName,
  workloads
} from '../../../lib/workloads/index.js'
import { TraceFile } from '../../format/trace-file.js'
import { write } from '../../output.js'
import { Progress } from '../../progress.js'
import type { Outcome } from './junit.js'
import { record } from './record.js'
import { summary, type Told } from './summary.js'

export interface SimOptions {
  readonly seed: number
  readonly seeds?: number
  readonly workload: WorkloadName | 'all'
  readonly faults: string
  readonly for?: number
  readonly strikes?: readonly number[]
  readonly search?: number
  readonly steps?: string
  readonly clients?: number
  readonly watchers?: number
  readonly operations?: number
  readonly twice: number
  readonly shrink: number
  readonly jobs?: number
  readonly out: string
  readonly trace?: string
  readonly record?: string
  readonly junit?: string
  readonly output: 'text' | 'json'
}

/** Workload names from earlier releases, so that the commands printed by those releases still reproduce their runs. */
const aliases: Readonly<Record<string, WorkloadName>> = { store: 'kv', cluster: 'kubernetes' }
export const workloadNames: readonly string[] = [...Object.keys(workloads), 'all']

export function workloadOf(name: string): WorkloadName | 'all' | undefined {
  const own = getOwn(aliases, name) ?? name
  return own === 'all' || isWorkload(own) ? own : undefined
}

/** Each workload's share of the seeds in `--workload all`. A cluster seed takes ten times as long as a store seed. */
const shares: Readonly<Record<WorkloadName, number>> = {
  kv: 0.2,
  txn: 0.2,
  watch: 0.15,
  membership: 0.1,
  lease: 0.1,
  auth: 0.05,
  kubernetes: 0.2
}
export const shrunkMax = 3 // Only this many failing seeds are shrunk; the others are usually similar.
const moduleOf = (workload: WorkloadName): string => seedsUrlOf(workloads[workload].cast)

export async function sim(options: SimOptions): Promise<Outcome> {
  // Fail before a search that may take hours.
  if (options.record !== undefined) accessSync(path.dirname(options.record), constants.W_OK)
  const progress = new Progress()
  const lots = lotsOf(options)
  const trace = options.trace === undefined ? undefined : traceOf(options.trace, lots)
  let pool: SeedPool | undefined
  const inPool = (): SeedPool => {
    pool ??= new SeedPool({ threads: options.jobs ?? cpus().length, worker: seedPoolUrl })
    return pool
  }
  try {
    const found = await searched(lots, inPool, progress, trace)
    if (trace !== undefined) closeTrace(trace, found)
    const told = await tellAll(inPool, options, found, progress)
    progress.end()
    write(options.output === 'json' ? jsonOf(found, told) : summary(found, told))
    if (options.record !== undefined) record(options.record, found, told, Date.now())
    if (!isSound(found)) process.exitCode = 1
    return { found, told, commandOf }
  } finally {
    await pool?.close()
  }
}

function searched(lots: readonly Lot[], inPool: () => SeedPool, progress: Progress, trace: TraceFile | undefined): Promise<Found> {
  const first = lots[0] as Lot
  if (lots.length === 1 && first.seeds.length === 1 && first.twice === 0) {
    const ofMs = first.options.forMs ?? workloads[first.workload].forMs
    const tell = (virtualMs: number): void =>
      progress.tell(`seed ${first.seeds[0]}: ${formatDuration(virtualMs)} of ${formatDuration(ofMs)}`)
    const here = new Here(tell, trace?.onlooker)
    return search(here, moduleOf, lots, () => {})
  }
  const { tell, isStopped } = followed(progress)
  return search(inPool(), moduleOf, lots, tell, isStopped)
}

/** Reports a search's progress. The first Ctrl-C stops the search and keeps its results; the second exits. */
export function followed(progress: Progress): {
  readonly tell: (done: Done, otherWorkMs?: number) => void
  readonly isStopped: () => boolean
} {
  const startedMs = performance.now()
  let stopped = false
  process.once('SIGINT', () => {
    stopped = true
  })
  const tell = ({ done, count, failing }: Done, otherWorkMs = 0): void => {
    const leftMs = ((performance.now() - startedMs - otherWorkMs) / done) * (count - done)
    progress.tell(`${done} of ${count} seeds, ${failing === 0 ? 'none' : failing} failing, ${formatDuration(leftMs)} left`)
  }
  return { tell, isStopped: () => stopped }
}

function traceOf(file: string, lots: readonly Lot[]): TraceFile {
  const [first] = lots as readonly [Lot]
  const [seed = 0] = first.seeds
  if (lots.length > 1 || first.seeds.length > 1 || first.twice > 0) throw new Error('--trace records a single run: choose one with --seed')
  return new TraceFile(file, commandOf({ workload: first.workload, seed, options: first.options }))
}

function closeTrace(trace: TraceFile, { lots }: Found): void {
  for (const { virtualMs, violations } of lots.flatMap(({ results }) => results)) {
    const atUs = Math.round(virtualMs * 1000)
    for (const { guarantee, excerpt } of violations) trace.write({ what: 'verdict', atUs, guarantee, excerpt })
  }
  trace.close()
}

function lotsOf(options: SimOptions): Lot[] {
  const { workload, seeds = 1, seed, twice } = options
  const names = workload === 'all' ? (Object.keys(workloads) as WorkloadName[]) : [workload]
  return names.map(name => {
    const share = workload === 'all' ? shares[name] : 1
    const count = Math.max(1, Math.round(seeds * share))
    return {
      workload: name,
      seeds: Array.from({ length: count }, (_, at) => seed + at),
      twice: Math.min(count, Math.round(twice * share)),
      options: runOptionsOf(name, options)
    }
  })
}

function runOptionsOf(workload: WorkloadName, { faults, for: forMs, strikes, clients, watchers, operations }: SimOptions): RunOptions {
  return {
    ...(forMs === undefined ? {} : { forMs }),
    ...(faults === 'all' ? {} : { faults: faultsOf(workload, faults) }),
    ...(strikes === undefined ? {} : { strikes }),
    ...(clients === undefined ? {} : { clients }),
    ...(watchers === undefined ? {} : { watchers }),
    ...(operations === undefined ? {} : { operations })
  }
}

function faultsOf(workload: WorkloadName, text: string): readonly string[] {
  if (text === 'none') return []
  const whyNot = (name: string): string => `the ${workload} workload does not support ${name}`
  return [...new Set(readFaultNames(text, { own: workloads[workload].faults, whyNot }))]
}

async function tellAll(inPool: () => SeedPool, options: SimOptions, { lots }: Found, progress: Progress): Promise<Told[]> {
  const failing: Failing[] = lots.flatMap(({ lot: { workload, options: own }, results }) =>
    results
      .filter(result => isFailing(result) && result.unknown !== nothingChecked)
      .map(result => ({ case: { workload, seed: result.seed, options: own }, result }))
  )
  const told: Told[] = []
  for (const one of failing.slice(0, shrunkMax)) {
    const small = await shrunk(inPool(), moduleOf(one.case.workload), one, options.shrink, runs =>
      progress.tell(`seed ${one.case.seed} of ${one.case.workload} fails; shrinking: run ${runs} of at most ${options.shrink}`)
    )
    told.push({ original: one.case, shrunk: small, files: writeFailure(options.out, small.case, small.answer) })
  }
  return told
}

export function jsonOf(found: Found<string, Judged>, told: readonly Told<string, Judged>[], more: object = {}): string {
  const { lots, virtualMs, processorMs, tookMs } = found
  const workloadsFound = lots.map(({ lot, results, crashed, rare }) => ({
    workload: lot.workload,
    failing: [...results.filter(isFailing).map(({ seed }) => seed), ...crashed.map(({ seed }) => seed)],
    rare,
    crashed,
    results
  }))
  const shrunkCases = told.map(({ original, shrunk: { case: small, runs, isDone }, ...rest }) => ({
    original,
    small,
    runs,
    isDone,
    ...rest
  }))
  return `${JSON.stringify({ ok: isSound(found), virtualMs, processorMs, tookMs, workloads: workloadsFound, shrunk: shrunkCases, ...more }, null, 2)}\n`
}
