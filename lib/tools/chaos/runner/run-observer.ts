// Watches a cluster on threads during any kind of chaos run: whether the run was disturbed, and what is needed to debug
// it.

import { get, type IncomingMessage } from 'node:http'
import path from 'node:path'
import { text as readText } from 'node:stream/consumers'
import type { ClusterStatus } from '../../../kubernetes/health/index.js'
import type { Event, Pod } from '../../../kubernetes/kinds/index.js'
import {
  type Experiment,
  type ExperimentReport,
  experimentName,
  type JudgedReport,
  type JudgeOptions,
  judgeExperiment
} from '../experiment/index.js'
import { hasSkippedCalls } from '../probe/index.js'
import { ApiConnection } from './api-connection.js'
import { readAdminCredentials, toolHeaders } from './credentials.js'
import { DebugFiles, writeWorkloadHistory } from './debug-files.js'
import { type FindDisturbance, watchForDisturbance } from './disturbance.js'
import { type ClusterControls, type LiveExperimentOptions, runOnThreads } from './host.js'
import { LogCollector } from './log-collector.js'
import type { ScenarioTask } from './scenario-host.js'
import { fetchClusterStatus, type TargetCluster } from './target-cluster.js'

export interface RunObserver {
  readonly findDisturbance: FindDisturbance
  /** Writes the debug files. It never rejects, and resolves to warnings about what is missing. */
  save(folder: string, report?: ExperimentReport): Promise<string[]>
}

const timeoutMs = 30_000
/** A workload that is still stuck after this long without a disturbance is stuck for reasons of its own. */
const calmMsMin = 30_000
/** Redis Sentinel, for example, starts no failover for this long after it has stood still. */
const stallEffectMs = 30_000

export async function observeRun<R>(
  target: TargetCluster,
  { showsContainerOutput }: Pick<ClusterControls, 'showsContainerOutput'>,
  work: (observer: RunObserver) => Promise<R>
): Promise<R> {
  const status = await fetchClusterStatus(target)
  const logs = showsContainerOutput === true ? new LogCollector(status.dataDir) : undefined
  const end = new AbortController()
  const findDisturbance = await watchForDisturbance(target, end.signal)
  const save: RunObserver['save'] = async (folder, report) => {
    const warnings: string[] = []
    try {
      const [events, pods] = (await listAll(status, ['events', 'pods'])) as [Event[], Pod[]]
      const files = new DebugFiles(folder)
      if (logs !== undefined) {
        const named = [...events.map(({ involvedObject }) => involvedObject), ...pods.map(({ metadata }) => metadata)]
        const podNames = new Map(named.map(({ uid, namespace, name }) => [uid, `${namespace}_${name}`]))
        await files.writeLogs(logs.read(), podNames)
        if (logs.dropped > 0) warnings.push(`the ${logs.dropped} oldest logs were left out`)
      }
      files.writeEvents(events)
      if (report !== undefined) files.writeHistory(report)
      await fetchTrace(target).then(
        lines => files.writeTrace(lines),
        (error: Error) => warnings.push(`there is no trace: ${error.message}`)
      )
      warnings.push(...files.warnings)
    } catch (error) {
      warnings.push(`they could not be written: ${(error as Error).message}`)
    }
    return warnings.map(warning => `debug files: ${warning}`)
  }
  try {
    return await work({ findDisturbance, save })
  } finally {
    end.abort()
    await logs?.close()
  }
}

/** Returns warnings, and never throws. */
function saveHistory(file: string, report: ExperimentReport): string[] {
  try {
    return writeWorkloadHistory(file, report)
  } catch (error) {
    return [`${file} could not be written: ${(error as Error).message}`]
  }
}

async function listAll(status: ClusterStatus, plurals: readonly string[]): Promise<unknown[]> {
  const connection = new ApiConnection(readAdminCredentials(status), 'HTTP/2')
  const list = async (plural: string): Promise<unknown> => {
    // Version 0 is served from the watch cache, which needs no quorum.
    const response = await connection.request(
      { method: 'GET', path: `/api/v1/${plural}?resourceVersion=0`, headers: toolHeaders },
      timeoutMs
    )
    if (!response.ok) throw new Error(`the API did not list the ${plural} (${response.error.message})`)
    return (response.value as { readonly items: unknown }).items
  }
  return Promise.all(plurals.map(list)).finally(() => connection.close())
}

/** The threads keep their latest messages, so the dashboard's server need not run before this. */
async function fetchTrace(target: TargetCluster): Promise<string[]> {
  const { page } = (await target.call({ method: 'page', params: {} })) as { readonly page: string }
  const options = { agent: false, signal: AbortSignal.timeout(timeoutMs) }
  const response = await new Promise<IncomingMessage>((resolve, reject) =>
    get(new URL('trace?for=0', page), options, resolve).on('error', reject)
  )
  const text = await readText(response)
  if (response.statusCode !== 200) throw new Error(text.trim())
  return text.split('\n')
}

/** Runs an experiment and judges it. Unless it passes or is interrupted, its debug files go to `folder`. */
export const runAndJudge = (
  experiment: Experiment,
  target: TargetCluster,
  options: LiveExperimentOptions & JudgeOptions & Pick<ScenarioTask, 'folder' | 'history'>
): Promise<JudgedReport> =>
  observeRun(target, options, async ({ findDisturbance, save }) => {
    const plain = await runOnThreads({ ...experiment, recordsTimeline: true }, options)
    const startedMs = performance.now() - plain.tookMs
    const disturbance =
      (await findDisturbance({ fromMs: plain.result === 'error' ? 0 : startedMs })) ??
      (plain.probes.some(hasSkippedCalls) ? 'this machine was too busy (kabuki skipped some calls)' : undefined)
    const isCalmAtEnd = (await findDisturbance({ fromMs: performance.now() - calmMsMin })) === undefined
    // Checking a long history blocks this thread, so the time after the clients' last operation must not count.
    const lastMs = plain.timeline?.operations.findLast(({ isFinal }) => !isFinal)?.returnedMs ?? 0
    const stall = await findDisturbance({
      fromMs: startedMs - stallEffectMs,
      untilMs: startedMs + lastMs
    })
    const report = judgeExperiment(plain, {
      ...options,
      isCalmAtEnd,
      ...(!options.signal.aborted && { disturbance, stall })
    })
    const folder = report.result === 'passed' || options.signal.aborted ? undefined : options.folder
    const warnings = [
      ...report.warnings,
      ...(folder === undefined ? [] : await save(folder, report)),
      ...(options.history === undefined
        ? []
        : saveHistory(path.join(options.history, `${experimentName(report.file)}.json`), report))
    ]
    // The reports of all scenarios stay in memory until the end.
    const timeline = report.timeline && { timeline: { ...report.timeline, operations: [] } }
    return { ...report, ...timeline, ...(folder !== undefined && { files: folder }), warnings }
  })
