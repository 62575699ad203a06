// `kabuki chaos run` injects random faults for a while, and checks the API's guarantees at the same time.

import * as path from 'node:path'
import { warningLine } from '../../../lib/faults/index.js'
import { makeStateFolder, writePrivateOutput } from '../../../lib/runtime/platform/index.js'
import { formatCount, formatDuration } from '../../../lib/runtime/std/index.js'
import { formatProbeReport } from '../../../lib/tools/chaos/probe/index.js'
import { type ChaosRound, type LiveProbe, LiveRun, observeRun } from '../../../lib/tools/chaos/runner/index.js'
import {
  countViolations,
  encodeApiHistory,
  historyRecords,
  renderViolationReport
} from '../../../lib/tools/checkers/index.js'
import {
  acceptedLines,
  exitCodeOf,
  type Judgement,
  judge,
  unwrappedFieldLines,
  violationFindings
} from '../../../lib/tools/findings/index.js'
import { formatTable } from '../../format/table.js'
import { writeTrace } from '../../format/trace-file.js'
import { Interruption } from '../../interrupt-signals.js'
import { wrapHints } from '../../npx-prefix.js'
import { exitWhenWritten, printError, write, writeJson } from '../../output.js'
import { Progress } from '../../progress.js'
import { readAcceptedIds, replayCommand, writeAcceptedIds } from '../findings.js'
import { type CommonOptions, outFolderOf } from './common-options.js'
import { findOrStartTarget, keepOrStop } from './target-cluster.js'

export interface ChaosRunOptions extends CommonOptions {
  readonly for: number
  readonly check?: boolean
  readonly faults?: readonly string[]
  readonly probe?: readonly LiveProbe[]
  readonly history?: string
}

/** A temporary cluster has two of each control plane component, so that one can take over. */
const temporaryClusterConfig = { apiservers: 2, controllerManagers: 2, schedulers: 2 }

export async function chaosRun(options: ChaosRunOptions): Promise<void> {
  const { for: forMs, faults, check: isChecked = true, seed = Math.floor(Math.random() * 2 ** 32) } = options
  const { signal } = new Interruption() // The first signal heals the faults and exits.
  const acceptedIds = readAcceptedIds(options)
  const target = await findOrStartTarget(options.dataDir, temporaryClusterConfig, { seed, signal, keep: options.keep })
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
    acceptedIds,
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
  const judgement = await observeRun(
    target,
    { showsContainerOutput: options.containerOutput },
    async ({ findDisturbance, save }) => {
      await run.run(findDisturbance).finally(() => progress.end())
      const judged = judge(
        violationFindings(run.violations, replayCommand({ '--seed': String(seed) })),
        acceptedIds,
        run.undecidedReason !== undefined
      )
      if (judged.result !== 'failed' && run.excused.length === 0) return judged
      const folder = path.resolve(outFolderOf(options), `seed-${seed}`)
      for (const warning of await save(folder)) printError(warning)
      return { ...judged, debugFiles: folder }
    }
  ).finally(() => keepOrStop(target, signal))
  writeAcceptedIds(options, judgement)
  const head = `seed ${seed}: ${formatCount(run.rounds, 'round')} in ${elapsed()}`
  const lines = [
    head,
    ...faultLines(run),
    ...(isChecked ? apiLines(run) : []),
    ...verdictLines(run, judgement, files, isChecked)
  ]
  if (options.output === 'json') writeJson(resultOf(run, judgement, seed, files))
  else write(`${lines.join('\n')}\n`)
  if (judgement.result === 'failed' || !signal.aborted) process.exitCode = exitCodeOf(judgement.result)
  exitWhenWritten() // Interrupted connections and the threads of a temporary cluster may keep the process alive.
}

/** Saves a round's history if the user asked for it or a guarantee was violated. Returns the file names. */
function writeHistory(
  { history: requestedDirectory, ...options }: ChaosRunOptions,
  { recorder, isSettled }: ChaosRound,
  seed: number,
  run: LiveRun
): string[] {
  const violations = [...run.violations, ...run.excused]
  if (requestedDirectory === undefined && violations.length === 0) return []
  const directory = path.resolve(requestedDirectory ?? outFolderOf(options))
  makeStateFolder(directory)
  const file = path.join(directory, `seed-${seed}`)
  const about = `kabuki chaos run, seed ${seed}`
  writePrivateOutput(`${file}.jsonl`, [...encodeApiHistory(recorder, { about, quiet: isSettled }), ''].join('\n'))
  if (violations.length === 0) return [`${file}.jsonl`]
  writePrivateOutput(`${file}.html`, renderViolationReport({ title: about, violations, history: recorder }))
  writeTrace(`${file}.trace`, about, historyRecords(recorder, violations))
  return [`${file}.jsonl`, `${file}.html`, `${file}.trace`]
}

function faultCounts({ injector }: LiveRun): Record<string, number> {
  const counts: Record<string, number> = {}
  for (const { kind } of injector.attempted) counts[kind] = (counts[kind] ?? 0) + 1
  return counts
}

function resultOf(run: LiveRun, judgement: Judgement, seed: number, files: readonly string[]): object {
  const { violations, excused, rounds, injector, stats } = run
  const probes = run.probers.map(({ probe, stats }) => ({ probe: probe.name, ...stats.report() }))
  const checked = { workloads: run.workloadCount, probes }
  return {
    ok: judgement.result === 'passed',
    ...judgement,
    undecided: run.undecidedReason,
    violationCount: countViolations(violations),
    seed,
    rounds,
    ...stats.counts(),
    faults: faultCounts(run),
    drawn: injector.attempted.map(({ text }) => text),
    refused: injector.ineffective.map(({ text }) => text),
    warnings: run.warnings,
    ...checked,
    violations,
    excused,
    files
  }
}

function countTable(heading: string, counts: Readonly<Record<string, number>>): string {
  const rows = Object.entries(counts).map(([name, count]) => [name, String(count)])
  return formatTable([heading, 'TIMES'], rows)
}

function faultLines(run: LiveRun): string[] {
  const { length: ineffective } = run.injector.ineffective
  if (run.injector.attempted.length === 0) return []
  return [
    countTable('FAULT', faultCounts(run)),
    ...(ineffective > 0 ? [`${ineffective} of these faults had no effect: -o json lists them`] : [])
  ]
}

function apiLines({ stats }: LiveRun): string[] {
  const { operations, acknowledged, inDoubt, exercised } = stats.counts()
  return [
    `${operations} operations, ${acknowledged} writes acknowledged, ${inDoubt} with unknown outcome`,
    countTable('EXERCISED', exercised)
  ]
}

const indent = (text: string): string => text.replaceAll(/^/gm, '    ')

function verdictLines(
  run: LiveRun,
  { findings, accepted, debugFiles }: Judgement & { readonly debugFiles?: string },
  files: readonly string[],
  isChecked: boolean
): string[] {
  const { probers, workloadCount, undecidedReason } = run
  const recoveredLine = `your Deployments, StatefulSets and DaemonSets have recovered (${workloadCount})`
  const successLine = isChecked
    ? 'no guarantee was violated; all faults are healed'
    : 'passed, without a check of the API’s guarantees; all faults are healed'
  const ending =
    undecidedReason !== undefined
      ? [wrapHints(`${undecidedReason}; all faults are healed`, 80)]
      : accepted.length > 0
        ? ['passed: there is no new finding; all faults are healed']
        : [...(workloadCount > 0 ? [recoveredLine] : []), successLine]
  return [
    ...probers.flatMap(({ probe, stats }) => formatProbeReport(probe.name, stats.report())),
    ...findings.flatMap(({ id, title, evidence, replay }) => [
      title,
      indent(evidence.join('\n')),
      ...unwrappedFieldLines('id', id),
      ...unwrappedFieldLines('replay', replay)
    ]),
    ...run.excused.flatMap(({ guarantee, excerpt }) => [`not counted: ${guarantee}`, indent(excerpt)]),
    ...acceptedLines(accepted),
    ...[...files, debugFiles ?? []].flat().map(file => `saved: ${file}`),
    ...run.warnings.map(warning => wrapHints(warningLine(warning), 80)),
    ...(findings.length === 0 ? ending : [`FAILED: ${formatCount(findings.length, 'finding')}; all faults are healed`])
  ]
}
