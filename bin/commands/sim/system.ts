// `kabuki sim FILE` runs a user's system in the simulator, many seeds in parallel, and shrinks the first seed of each distinct failure.

import { availableParallelism } from 'node:os'
import { type Done, Here, isSound, type Lot, searchAny, shrunkAny } from '../../../lib/proof/search/index.js'
import { type Case, isFailing, type RunOptions } from '../../../lib/proof/workloads/index.js'
import { formatDuration } from '../../../lib/runtime/std/index.js'
import { SeedPool } from '../../../lib/runtime/threads/seed-pool.js'
import { type SystemAnswer, seedPoolUrl, systemSeedsUrlOf } from '../../../lib/simulation/node/index.js'
import { faultsOf, forMsMin, type LoadedSystem, lengthMsMax, loadSystem, rulesKept } from '../../../lib/system/index.js'
import { compile, importCompiled } from '../../../lib/system/node/index.js'
import { TraceFile } from '../../format/trace-file.js'
import { write } from '../../output.js'
import { Progress } from '../../progress.js'
import type { Outcome } from './junit.js'
import { followed, jsonOf, type SimOptions, shrunkMax } from './sim.js'
import { commandsOf, type SystemFound, type SystemTold, systemSummary } from './system-summary.js'

const seedsDefault = 1_000
const seedMax = 2 ** 32 - 1

/** Options that only built-in workloads have, each with the reason. */
const refused = {
  workload: 'the file defines what runs',
  clients: 'the file defines its clients',
  watchers: 'the file defines its clients',
  operations: 'the file defines what its clients do',
  out: 'only --trace and --junit write files',
  record: 'save the output of -o json instead'
}

export async function simSystem(file: string, options: SimOptions, isGiven: (option: string) => boolean): Promise<Outcome> {
  const lot = lotOf(file, options, isGiven)
  const text = compile(file)
  const system = loadSystem(await importCompiled(text))
  const module = systemSeedsUrlOf(text)
  const threads = Math.min(options.jobs ?? availableParallelism(), lot.seeds.length)
  const pool = new SeedPool({ threads, worker: seedPoolUrl })
  const progress = new Progress()
  try {
    const found = await (options.trace === undefined ? searched(pool, module, lot, progress) : traced(options.trace, module, lot))
    const told: SystemTold[] = []
    for (const result of firstOfEach(found)) told.push(await toldOf(pool, module, system, { ...lot, result }, options.shrink, progress))
    const [{ results = [] } = {}] = found.lots
    const isLookedAt = lot.seeds.length === 1 && told.length === 0 && results.length === 1
    const order = { options: lot.options, history: true }
    const alone = isLookedAt ? await pool.run<SystemAnswer>({ module, seed: options.seed, order }) : undefined
    progress.end()
    write(options.output === 'json' ? jsonOf(found, told) : systemSummary(found, told, alone))
    if (!isSound(found)) process.exitCode = 1
    return { found, told, commandOf: one => commandsOf(one).repeat }
  } finally {
    await pool.close()
  }
}

function lotOf(file: string, options: SimOptions, isGiven: (option: string) => boolean): Lot<string> {
  for (const [name, instead] of Object.entries(refused))
    if (isGiven(name)) throw new Error(`--${name} only applies to built-in workloads, not to ${file}: ${instead}`)
  const { seed, for: forMs, strikes, trace, twice } = options
  const { seeds = ['seed', 'strikes', 'trace'].some(isGiven) ? 1 : seedsDefault } = options
  if (trace !== undefined && (seeds > 1 || twice > 0)) throw new Error('--trace records a single run: choose one with --seed')
  if (seed + seeds - 1 > seedMax) throw new Error(`the highest seed is ${seedMax}: start with a smaller --seed`)
  if (forMs !== undefined && (forMs < forMsMin || forMs > lengthMsMax))
    throw new Error(`--for must be from ${forMsMin}ms to ${formatDuration(lengthMsMax)}; to run without faults, use --faults none`)
  const faults = faultsOf(options.faults)
  const own: RunOptions = { ...(forMs !== undefined && { forMs }), ...(faults && { faults }), ...(strikes && { strikes }) }
  return { workload: file, seeds: Array.from({ length: seeds }, (_, at) => seed + at), twice: Math.min(twice, seeds), options: own }
}

/** Breaking an actor rule stops the search: it is a mistake in the code, and more seeds would only repeat it. */
function searched(pool: SeedPool, module: string, lot: Lot<string>, progress: Progress): Promise<SystemFound> {
  const { tell, isStopped } = followed(progress)
  let isBroken = false
  const told = (done: Done): void => {
    isBroken ||= done.last.violations[0]?.guarantee === rulesKept
    tell(done)
  }
  return searchAny(
    pool,
    () => module,
    [lot],
    told,
    () => isBroken || isStopped()
  )
}

/** Runs in this thread, which writes the file. */
async function traced(file: string, module: string, lot: Lot<string>): Promise<SystemFound> {
  const trace = new TraceFile(file, commandsOf({ ...lot, seed: lot.seeds[0] as number }).repeat)
  const found: SystemFound = await searchAny(
    new Here(() => {}, trace.onlooker),
    () => module,
    [lot],
    () => {}
  )
  const failure = found.lots[0]?.results[0]?.failure
  if (failure !== undefined) trace.write({ what: 'verdict', ...failure })
  trace.close()
  return found
}

function firstOfEach({ lots }: SystemFound): SystemAnswer[] {
  const failing = lots.flatMap(({ results }) => results.filter(result => isFailing(result) && result.failure !== undefined))
  const isFirst = (one: SystemAnswer): boolean => failing.find(({ failure }) => failure?.guarantee === one.failure?.guarantee) === one
  return failing.filter(isFirst).slice(0, shrunkMax)
}

async function toldOf(
  pool: SeedPool,
  module: string,
  { forMs }: LoadedSystem,
  { workload, options, result }: Lot<string> & { readonly result: SystemAnswer },
  runsMax: number,
  progress: Progress
): Promise<SystemTold> {
  const original: Case<string> = { workload, seed: result.seed, options }
  const tell = (runs: number): void => progress.tell(`seed ${result.seed} fails; shrinking: run ${runs} of at most ${runsMax}`)
  const sizeOf = ({ strikes }: SystemAnswer) => ({
    strikes: strikes.flatMap(({ number }) => number || []),
    clients: 0,
    watchers: 0,
    operations: 0
  })
  const shrunk = result.isHung
    ? { case: original, trial: { fails: true, ...sizeOf(result) }, answer: result, runs: 0, isDone: false }
    : await shrunkAny(pool, module, { case: original, result }, runsMax, tell, { forMs, forMsMin, sizeOf })
  const { failure, strikes } = shrunk.answer
  return { original, shrunk, files: [], failure, strikes, ...commandsOf(shrunk.case, shrunk.answer) }
}
