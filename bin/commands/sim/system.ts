// `kabuki sim FILE` runs a user's system in the simulator, many seeds in parallel, and shrinks the first seed of each distinct failure.

import { availableParallelism } from 'node:os'
import type { TestCase } from '../../../lib/junit/index.js'
import { formatDuration } from '../../../lib/runtime/std/index.js'
import { SeedPool } from '../../../lib/runtime/threads/seed-pool.js'
import { Here, isSound, type Lot, searchAny, shrunkAny } from '../../../lib/seed-search/index.js'
import { guidedRunsPerSeed, type SystemAnswer, seedPoolUrl, systemSeedsUrlOf } from '../../../lib/simulation/node/index.js'
import { faultsOf, forMsMin, type LoadedSystem, lengthMsMax, loadSystem } from '../../../lib/user-actors/index.js'
import { compile, importCompiled } from '../../../lib/user-actors/node/index.js'
import { boundsOf, unusedHandlers } from '../../../lib/user-actors/search/index.js'
import { parseSteps, stepsRefusal, stepsText } from '../../../lib/user-actors/steps/index.js'
import { type Case, isFailing, type RunOptions } from '../../../lib/workloads/index.js'
import { TraceFile } from '../../format/trace-file.js'
import { asStarted, write } from '../../output.js'
import { Progress } from '../../progress.js'
import type { Outcome } from './junit.js'
import { followed, jsonOf, type SimOptions, shrunkMax } from './sim.js'
import type { Coverage } from './system-coverage.js'
import { type Searched, type Session, searchSystem } from './system-search.js'
import { commandsOf, type SystemFound, type SystemTold, systemSummary } from './system-summary.js'

const seedsDefault = 1_000
/** Guided runs get a larger shrink budget, because they are short and their steps are harder to remove. */
const guidedShrinkFactor = 20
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
  const refusal = stepsRefusal(parseSteps(lot.options.steps ?? ''), system.addresses)
  if (refusal !== undefined) throw new Error(refusal)
  const guidedRuns = guidedRunsOf(system, lot, options)
  const module = systemSeedsUrlOf(text)
  const threads = Math.min(options.jobs ?? availableParallelism(), lot.seeds.length + guidedRuns)
  const pool = new SeedPool({ threads, worker: seedPoolUrl })
  const progress = new Progress()
  const { tell, isStopped } = followed(progress)
  const session: Session = { pool, module, system, lot, progress, isStopped, ran: new Set() }
  try {
    const listsSeeds = options.output === 'json' || options.junit !== undefined
    const { found, search } =
      options.trace === undefined
        ? await searchSystem(session, tell, { guidedRuns, shrinkRuns: guidedShrinkFactor * options.shrink, listsSeeds })
        : { found: await traced(options.trace, module, lot), search: undefined }
    const [{ results = [] } = {}] = found.lots
    for (const result of results) takeHandlers(result, session.ran)
    const told: SystemTold[] = []
    for (const result of firstOfEach(found)) told.push(await toldOf(pool, module, system, { ...lot, result }, options.shrink, progress))
    const isLookedAt = lot.seeds.length === 1 && told.length === 0 && results.length === 1 && search === undefined
    const order = { options: lot.options, history: true }
    const alone = isLookedAt ? await pool.run<SystemAnswer>({ module, seed: options.seed, order }) : undefined
    progress.end()
    const coverage = { search, unusedHandlers: unusedHandlers(system, session.ran) }
    const ok = isSound(found) && search?.told === undefined
    write(options.output === 'json' ? systemJson(found, told, coverage, ok) : systemSummary(found, told, alone, coverage))
    if (!ok) process.exitCode = 1
    return { found, told, cases: search === undefined ? [] : [searchCase(file, search)], commandOf: one => commandsOf(one).repeat }
  } finally {
    await pool.close()
  }
}

/** Handler coverage is reported for the whole search, so it is removed from each seed's result. */
function takeHandlers(result: SystemAnswer, ran: Set<string>): void {
  for (const handler of result.ran ?? []) ran.add(handler)
  result.ran = undefined
}

function systemJson(found: SystemFound, told: readonly SystemTold[], { search, unusedHandlers }: Coverage, ok: boolean): string {
  const all = search?.told === undefined ? told : [...told, search.told]
  return jsonOf(found, all, { ok, search: search && { ...search, told: undefined, ok: search.told === undefined }, unusedHandlers })
}

function searchCase(file: string, { told }: Searched): TestCase {
  const attributes = { classname: file, name: 'guided search' }
  if (told === undefined) return { attributes, result: 'passed' }
  const { guarantee = 'the same seed gives the same run', excerpt = '' } = told.failure ?? {}
  const story = told.story?.map(({ text }) => text) ?? []
  const text = [`repeat it:${asStarted(` ${told.repeat}`)}`, ...story, `violated: ${guarantee}`, excerpt].join('\n')
  return { attributes, result: 'failure', message: guarantee, text }
}

function guidedRunsOf(system: LoadedSystem, { seeds, options: own }: Lot<string>, options: SimOptions): number {
  const replayFlag = (['strikes', 'steps', 'trace'] as const).find(name => options[name] !== undefined)
  const canAim = boundsOf(system, 0, own).actions.length > 0
  if (options.search === undefined) return replayFlag === undefined && canAim && seeds.length > 1 ? guidedRunsPerSeed * seeds.length : 0
  if (options.search > 0 && replayFlag !== undefined) throw new Error(`--search chooses its own runs: use it without --${replayFlag}`)
  if (options.search > 0 && !canAim) throw new Error('--search needs one of the faults kill, pause, cut, lose, duplicate and reorder')
  return options.search
}

function lotOf(file: string, options: SimOptions, isGiven: (option: string) => boolean): Lot<string> {
  for (const [name, instead] of Object.entries(refused))
    if (isGiven(name)) throw new Error(`--${name} only applies to built-in workloads, not to ${file}: ${instead}`)
  const { seed, for: forMs, strikes, steps, trace, twice } = options
  const { seeds = ['seed', 'strikes', 'steps', 'trace'].some(isGiven) ? 1 : seedsDefault } = options
  if (trace !== undefined && (seeds > 1 || twice > 0)) throw new Error('--trace records a single run: choose one with --seed')
  if (steps === '') throw new Error('--steps is empty: copy the steps from a report, or leave the flag out')
  if (seed + seeds - 1 > seedMax) throw new Error(`the highest seed is ${seedMax}: start with a smaller --seed`)
  if (forMs !== undefined && (forMs < forMsMin || forMs > lengthMsMax))
    throw new Error(`--for must be from ${forMsMin}ms to ${formatDuration(lengthMsMax)}; to run without faults, use --faults none`)
  const faults = faultsOf(options.faults)
  const own: RunOptions = {
    ...(forMs !== undefined && { forMs }),
    ...(faults && { faults }),
    ...(strikes && { strikes }),
    ...(steps && { steps: stepsText(parseSteps(steps)) })
  }
  return { workload: file, seeds: Array.from({ length: seeds }, (_, at) => seed + at), twice: Math.min(twice, seeds), options: own }
}

/** Runs the seed in the current thread, because this thread writes the trace file. */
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
  // A replay with `--steps` is not shrunk again, because its steps refer to events of the exact run.
  const shrunk = result.isHung
    ? { case: original, trial: { fails: true, ...sizeOf(result) }, answer: result, runs: 0, isDone: false }
    : await shrunkAny(pool, module, { case: original, result }, options.steps === undefined ? runsMax : 0, tell, {
        forMs,
        forMsMin,
        sizeOf
      })
  const { failure, strikes, story } = shrunk.answer
  return { original, shrunk, files: [], failure, strikes, ...(story && { story }), ...commandsOf(shrunk.case, shrunk.answer) }
}
