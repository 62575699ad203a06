// Runs the scenarios for an export in the simulator. The runs record no trace, because each can be saved and repeated.

import { writeFileSync } from 'node:fs'
import * as path from 'node:path'
import type { ClusterExport } from '../../exports/index.js'
import type { JudgedReport } from '../experiment/index.js'
import { findGaps, type Gap, type Withheld, withhold } from '../gaps/index.js'
import {
  type ExportOutcome,
  type ExportRun,
  formatExportRunFile,
  planExportRuns,
  workloadNamesOf
} from '../scenarios/index.js'
import type { ScenarioHost, ScenarioTask } from './scenario-host.js'

export interface ExportRunOptions {
  readonly cluster: ClusterExport
  /** The paths of the export. A saved experiment refers to them, so that none of its values is copied. */
  readonly sources: readonly string[]
  /** The names of the scenarios. This is undefined for the default ones. */
  readonly scenarios: readonly string[] | undefined
  readonly seed: number
  readonly acceptedIds: readonly string[]
  /** The folder for the generated experiments. */
  readonly save: string | undefined
  readonly signal: Pick<AbortSignal, 'aborted'>
  startSimulator(): Promise<ScenarioHost>
  replayOf(scenario: string): string
  onProgress(text: string): void
}

const oneZoneText = 'zone-dies needs nodes in several zones'

export async function runExportScenarios(options: ExportRunOptions): Promise<ExportOutcome> {
  const { cluster, scenarios, save, signal, onProgress } = options
  const planned = planExportRuns(cluster, scenarios)
  if (workloadNamesOf(cluster).length === 0)
    throw new Error('the export has Nodes, but no workloads: add the output of `kubectl get all -A -o yaml`')
  const lacksZones = (scenarios?.includes('zone-dies') ?? true) && !planned.some(run => run.scenario === 'zone-dies')
  if (planned.length === 0)
    throw new Error(`${lacksZones ? oneZoneText : 'the export has no Ready pod'}: remove --scenarios`)
  const gaps = findGaps(cluster)
  const withheld = new Map(planned.map(run => [run, withheldBeforehand(run, cluster, gaps)]))
  const answerable = planned.filter(run => withheld.get(run)?.length === 0)
  const tasks = new Map(answerable.map(run => [run, taskOf(run, options)]))
  if (save !== undefined) for (const { file, text } of tasks.values()) writeFileSync(file, text, { mode: 0o600 })
  const host = await options.startSimulator()
  const reports = await host.run([...tasks.values()], { onProgress, onReport() {} }).finally(() => host.stop())
  const runs = new Map<ExportRun, JudgedReport | readonly Withheld[]>()
  for (const run of planned) {
    const task = tasks.get(run)
    const report = task && reports.get(task)
    if (task === undefined) runs.set(run, withheld.get(run) ?? [])
    else if (report !== undefined && !(signal.aborted && report.losses === undefined)) runs.set(run, report)
  }
  return {
    cluster,
    runs,
    warnings: lacksZones ? [`${oneZoneText}, so it did not run.`] : [],
    isInterrupted: signal.aborted
  }
}

/** Returns the gaps that would withhold every answer of the run, whatever happens in it. */
function withheldBeforehand(
  { scenario, lostNodes }: ExportRun,
  { nodes, objects }: ClusterExport,
  gaps: readonly Gap[]
): Withheld[] {
  const all = new Set(objects.filter(({ kind }) => kind === 'Node').map(({ metadata }) => metadata.name ?? ''))
  const down = all.difference(new Set(nodes.map(({ name }) => name))).union(new Set(lostNodes))
  const hasDrained = scenario === 'drain'
  return withhold(gaps, { hasDrained, outages: [down], hasLostZone: false, failedAtMs: new Map(), records: [] })
}

function taskOf(run: ExportRun, options: ExportRunOptions): ScenarioTask {
  const { cluster, sources, seed, acceptedIds, save = '', replayOf } = options
  const { name, scenario } = run
  const from = sources.map(source => (path.isAbsolute(source) ? source : path.relative(save || '.', source) || '.'))
  return {
    name,
    file: path.join(save, `${name}.yaml`),
    text: formatExportRunFile(run, from, seed),
    seed,
    manifests: [],
    export: cluster,
    folder: undefined,
    acceptedIds,
    replay: replayOf(scenario)
  }
}
