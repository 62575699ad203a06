// `kabuki chaos run` injects random faults for a while, and can check the API's guarantees at the same time.

import { mkdirSync, writeFileSync } from 'node:fs'
import * as path from 'node:path'
import { probeLines } from '../../../lib/chaos/probe/index.js'
import { type LiveProbe, LiveRun, type Round } from '../../../lib/chaos/runner/index.js'
import { countViolations, encodeApiHistory, historyRecords, violationPage } from '../../../lib/checkers/index.js'
import { warningLine } from '../../../lib/faults/index.js'
import { folded, formatDuration } from '../../../lib/runtime/std/index.js'
import { table } from '../../format/table.js'
import { writeTrace } from '../../format/trace-file.js'
import { Interruption } from '../../interruption.js'
import { fail, write } from '../../output.js'
import { Progress } from '../../progress.js'
import type { CommandOptions } from '../call.js'
import { findTarget } from './target.js'

export interface ChaosRunOptions extends CommandOptions {
  readonly for: number
  readonly check?: boolean
  readonly seed?: number
  readonly faults?: readonly string[]
  readonly probe?: readonly LiveProbe[]
  readonly history?: string
}

/** A temporary cluster has two of each control plane component, so that one can take over. */
const ownShape = { nodeGraceMs: 5_000, apiservers: 2, controllerManagers: 2, schedulers: 2 }

export async function chaosRun(options: ChaosRunOptions): Promise<void> {
  const { for: forMs, faults, check: isChecked = false, seed = Math.floor(Math.random() * 2 ** 32) } = options
  const { signal } = new Interruption() // The first signal heals the faults and exits.
  const target = await findTarget(options.dataDir, { ...ownShape, seed, signal })
  const startedMs = performance.now()
  const took = (): string => formatDuration(performance.now() - startedMs)
  const progress = new Progress()
  const files: string[] = []
  const run: LiveRun = new LiveRun({
    target,
    seed,
    forMs,
    faults,
    probes: options.probe ?? [],
    isChecked,
    signal,
    onProgress: (text, operations) =>
      progress.tell(
        `${formatDuration(run.brokenForMs)} of ${formatDuration(forMs)}${isChecked ? `, ${operations} operations` : ''}: ${text}`
      ),
    onVerdict: (round, its) => files.push(...writeHistory(options, round, its, run)),
    onLeftover(error) {
      progress.end()
      fail(error)
    }
  })
  try {
    await run.run().finally(() => progress.end())
    const head = `seed ${seed}: ${run.rounds} ${run.rounds === 1 ? 'round' : 'rounds'} in ${took()}`
    const verdict = [...(isChecked ? apiLines(run) : []), ...verdictLines(run, files, isChecked)]
    const text =
      options.output === 'json' ? JSON.stringify(resultOf(run, seed, files), null, 2) : [head, ...faultLines(run), ...verdict].join('\n')
    write(`${text}\n`)
    if (run.violations.length > 0) process.exitCode = 1
    else if (run.undecided !== undefined && !signal.aborted) process.exitCode = 2
  } finally {
    await target.stop()
  }
  // Interrupted connections and the threads of a temporary cluster may keep the process alive.
  process.exit()
}

/** Saves a round's history if the user asked for it or a guarantee was violated. Returns the file names. */
function writeHistory(
  { history: asked, dataDir }: ChaosRunOptions,
  { recorder, isQuiet }: Round,
  seed: number,
  { violations }: LiveRun
): string[] {
  if (asked === undefined && violations.length === 0) return []
  const directory = path.resolve(asked ?? path.join(dataDir, 'chaos'))
  mkdirSync(directory, { recursive: true })
  const file = path.join(directory, `seed-${seed}`)
  const about = `kabuki chaos run, seed ${seed}`
  writeFileSync(`${file}.jsonl`, [...encodeApiHistory(recorder, { about, quiet: isQuiet }), ''].join('\n'))
  if (violations.length === 0) return [`${file}.jsonl`]
  writeFileSync(`${file}.html`, violationPage({ title: about, violations, history: recorder }))
  writeTrace(`${file}.trace`, about, historyRecords(recorder, violations))
  return [`${file}.jsonl`, `${file}.html`, `${file}.trace`]
}

function faultCounts({ breaker }: LiveRun): Record<string, number> {
  const counts: Record<string, number> = {}
  for (const { kind } of breaker.drawn) counts[kind] = (counts[kind] ?? 0) + 1
  return counts
}

function resultOf(run: LiveRun, seed: number, files: readonly string[]): object {
  const { violations, rounds, breaker, tally } = run
  const [drawn, refused] = [breaker.drawn, breaker.refused].map(some => some.map(({ text }) => text))
  const probes = run.probers.map(({ probe, tally }) => ({ probe: probe.name, ...tally.report() }))
  const judged = { workloads: run.workloads.count, probes }
  return {
    ok: violations.length === 0 && run.undecided === undefined,
    undecided: run.undecided,
    violationCount: countViolations(violations),
    seed,
    rounds,
    ...tally.counts(),
    faults: faultCounts(run),
    drawn,
    refused,
    warnings: run.warnings,
    ...judged,
    violations,
    files
  }
}

function countTable(what: string, counts: Readonly<Record<string, number>>): string {
  const rows = Object.entries(counts).map(([name, count]) => [name, String(count)])
  return table([what, 'TIMES'], rows)
}

function faultLines(run: LiveRun): string[] {
  const { length: refused } = run.breaker.refused
  if (run.breaker.drawn.length === 0) return ['no fault was injected: raise --for']
  return [countTable('FAULT', faultCounts(run)), ...(refused > 0 ? [`${refused} of these faults had no effect: -o json lists them`] : [])]
}

function apiLines({ tally }: LiveRun): string[] {
  const { operations, acknowledged, inDoubt, exercised } = tally.counts()
  return [`${operations} operations, ${acknowledged} writes acknowledged, ${inDoubt} in doubt`, countTable('EXERCISED', exercised)]
}

function verdictLines(run: LiveRun, files: readonly string[], isChecked: boolean): string[] {
  const { violations, probers, workloads, undecided } = run
  const whole = `your Deployments and StatefulSets have recovered (${workloads.count})`
  const sound = isChecked
    ? 'no guarantee was violated; all faults are healed'
    : 'all faults are healed; add --check to check the API’s guarantees'
  const ending = undecided !== undefined ? [`${undecided}; all faults are healed`] : [...(workloads.count > 0 ? [whole] : []), sound]
  return [
    ...probers.flatMap(({ probe, tally }) => probeLines(probe.name, tally.report())),
    ...violations.flatMap(({ guarantee, excerpt }) => [`violated: ${guarantee}`, excerpt.replaceAll(/^/gm, '    ')]),
    ...files.map(file => `saved: ${file}`),
    ...run.warnings.map(warning => folded(warningLine(warning), 80)),
    ...(violations.length === 0 ? ending : [])
  ]
}
