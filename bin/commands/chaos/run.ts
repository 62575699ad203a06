// `kabuki chaos run` injects random faults for a while, and can check the API's guarantees at the same time.

import { mkdirSync, writeFileSync } from 'node:fs'
import * as path from 'node:path'
import { formatProbeReport } from '../../../lib/chaos/probe/index.js'
import { type ChaosRound, type LiveProbe, LiveRun } from '../../../lib/chaos/runner/index.js'
import { countViolations, encodeApiHistory, historyRecords, renderViolationReport } from '../../../lib/checkers/index.js'
import { warningLine } from '../../../lib/faults/index.js'
import { formatDuration, wrapText } from '../../../lib/runtime/std/index.js'
import { formatTable } from '../../format/table.js'
import { writeTrace } from '../../format/trace-file.js'
import { Interruption } from '../../interrupt-signals.js'
import { printError, write } from '../../output.js'
import { Progress } from '../../progress.js'
import type { CommandOptions } from '../control-client.js'
import { findOrStartTarget } from './target-cluster.js'

export interface ChaosRunOptions extends CommandOptions {
  readonly for: number
  readonly check?: boolean
  readonly seed?: number
  readonly faults?: readonly string[]
  readonly probe?: readonly LiveProbe[]
  readonly history?: string
}

/** A temporary cluster has two of each control plane component, so that one can take over. */
const temporaryClusterConfig = { nodeGraceMs: 5_000, apiservers: 2, controllerManagers: 2, schedulers: 2 }

export async function chaosRun(options: ChaosRunOptions): Promise<void> {
  const { for: forMs, faults, check: isChecked = false, seed = Math.floor(Math.random() * 2 ** 32) } = options
  const { signal } = new Interruption() // The first signal heals the faults and exits.
  const target = await findOrStartTarget(options.dataDir, { ...temporaryClusterConfig, seed, signal })
  const startedMs = performance.now()
  const elapsed = (): string => formatDuration(performance.now() - startedMs)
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
      progress.update(
        `${formatDuration(run.injectionTimeMs)} of ${formatDuration(forMs)}${isChecked ? `, ${operations} operations` : ''}: ${text}`
      ),
    onVerdict: (round, roundSeed) => files.push(...writeHistory(options, round, roundSeed, run)),
    onCleanupError(error) {
      progress.end()
      printError(error)
    }
  })
  try {
    await run.run().finally(() => progress.end())
    const head = `seed ${seed}: ${run.rounds} ${run.rounds === 1 ? 'round' : 'rounds'} in ${elapsed()}`
    const verdict = [...(isChecked ? apiLines(run) : []), ...verdictLines(run, files, isChecked)]
    const text =
      options.output === 'json' ? JSON.stringify(resultOf(run, seed, files), null, 2) : [head, ...faultLines(run), ...verdict].join('\n')
    write(`${text}\n`)
    if (run.violations.length > 0) process.exitCode = 1
    else if (run.undecidedReason !== undefined && !signal.aborted) process.exitCode = 2
  } finally {
    await target.stop()
  }
  // Interrupted connections and the threads of a temporary cluster may keep the process alive.
  process.exit()
}

/** Saves a round's history if the user asked for it or a guarantee was violated. Returns the file names. */
function writeHistory(
  { history: requestedDirectory, dataDir }: ChaosRunOptions,
  { recorder, isSettled }: ChaosRound,
  seed: number,
  { violations }: LiveRun
): string[] {
  if (requestedDirectory === undefined && violations.length === 0) return []
  const directory = path.resolve(requestedDirectory ?? path.join(dataDir, 'chaos'))
  mkdirSync(directory, { recursive: true })
  const file = path.join(directory, `seed-${seed}`)
  const about = `kabuki chaos run, seed ${seed}`
  writeFileSync(`${file}.jsonl`, [...encodeApiHistory(recorder, { about, quiet: isSettled }), ''].join('\n'))
  if (violations.length === 0) return [`${file}.jsonl`]
  writeFileSync(`${file}.html`, renderViolationReport({ title: about, violations, history: recorder }))
  writeTrace(`${file}.trace`, about, historyRecords(recorder, violations))
  return [`${file}.jsonl`, `${file}.html`, `${file}.trace`]
}

function faultCounts({ injector }: LiveRun): Record<string, number> {
  const counts: Record<string, number> = {}
  for (const { kind } of injector.attempted) counts[kind] = (counts[kind] ?? 0) + 1
  return counts
}

function resultOf(run: LiveRun, seed: number, files: readonly string[]): object {
  const { violations, rounds, injector, stats } = run
  const [generated, rejected] = [injector.attempted, injector.rejected].map(records => records.map(({ text }) => text))
  const probes = run.probers.map(({ probe, stats }) => ({ probe: probe.name, ...stats.report() }))
  const checked = { workloads: run.workloads.count, probes }
  return {
    ok: violations.length === 0 && run.undecidedReason === undefined,
    undecided: run.undecidedReason,
    violationCount: countViolations(violations),
    seed,
    rounds,
    ...stats.counts(),
    faults: faultCounts(run),
    drawn: generated,
    refused: rejected,
    warnings: run.warnings,
    ...checked,
    violations,
    files
  }
}

function countTable(heading: string, counts: Readonly<Record<string, number>>): string {
  const rows = Object.entries(counts).map(([name, count]) => [name, String(count)])
  return formatTable([heading, 'TIMES'], rows)
}

function faultLines(run: LiveRun): string[] {
  const { length: rejected } = run.injector.rejected
  if (run.injector.attempted.length === 0) return ['no fault was injected: raise --for']
  return [countTable('FAULT', faultCounts(run)), ...(rejected > 0 ? [`${rejected} of these faults had no effect: -o json lists them`] : [])]
}

function apiLines({ stats }: LiveRun): string[] {
  const { operations, acknowledged, inDoubt, exercised } = stats.counts()
  return [`${operations} operations, ${acknowledged} writes acknowledged, ${inDoubt} in doubt`, countTable('EXERCISED', exercised)]
}

function verdictLines(run: LiveRun, files: readonly string[], isChecked: boolean): string[] {
  const { violations, probers, workloads, undecidedReason } = run
  const recoveredLine = `your Deployments and StatefulSets have recovered (${workloads.count})`
  const successLine = isChecked
    ? 'no guarantee was violated; all faults are healed'
    : 'all faults are healed; add --check to check the API’s guarantees'
  const ending =
    undecidedReason !== undefined
      ? [`${undecidedReason}; all faults are healed`]
      : [...(workloads.count > 0 ? [recoveredLine] : []), successLine]
  return [
    ...probers.flatMap(({ probe, stats }) => formatProbeReport(probe.name, stats.report())),
    ...violations.flatMap(({ guarantee, excerpt }) => [`violated: ${guarantee}`, excerpt.replaceAll(/^/gm, '    ')]),
    ...files.map(file => `saved: ${file}`),
    ...run.warnings.map(warning => wrapText(warningLine(warning), 80)),
    ...(violations.length === 0 ? ending : [])
  ]
}
