// `kabuki explore` finds bugs in an operator by injecting faults. Exit codes: 0 passed, 1 findings, 2 no verdict.

import { join } from 'node:path'
import { cacheFolder, writePrivateOutput } from '../../../lib/runtime/platform/index.js'
import { definedFieldsOf } from '../../../lib/runtime/std/index.js'
import { tuneForSustainedLoad } from '../../../lib/runtime/threads/index.js'
import {
  buildErrorReport,
  formatJunitReport,
  formatReportText,
  isLoggedError,
  type Report
} from '../../../lib/testing/explore/analysis/index.js'
import {
  type ExploreOptions,
  exploreAndReport,
  isModule,
  isProject,
  toErrorDetails
} from '../../../lib/testing/explore/runner/index.js'
import { exitCodeOf } from '../../../lib/tools/findings/index.js'
import { emptyJunitFile } from '../../format/clear-junit-file.js'
import { Interruption } from '../../interrupt-signals.js'
import { describeError, exitWhenWritten, printError, write, writeError, writeJson } from '../../output.js'
import { readAcceptedIds, replayCommand, writeAcceptedIds } from '../findings.js'
import { readStepsModule } from './load-steps-from-js.js'
import { ExploreProgress } from './progress.js'

export interface ExploreFlags
  extends Pick<
    ExploreOptions,
    | 'namespace'
    | 'env'
    | 'ignore'
    | 'accept'
    | 'out'
    | 'jobs'
    | 'fields'
    | 'resize'
    | 'upgradeFrom'
    | 'inCluster'
    | 'clock'
    | 'deployment'
    | 'values'
  > {
  readonly crds?: readonly string[]
  readonly rbac?: readonly string[]
  readonly webhooks?: readonly string[]
  readonly for?: number
  readonly plan?: readonly string[]
  readonly list?: boolean
  readonly isolate: boolean
  readonly cache: boolean
  readonly patience?: number
  readonly rest?: number
  readonly nodes?: number
  readonly kubernetesVersion?: string
  readonly runtime?: 'simulated' | 'stand-in' | 'runc'
  readonly showUnused?: boolean
  readonly writeAccept?: string
  readonly junit?: string
  readonly output: 'text' | 'json'
}

/** `operands` holds the paths of the steps, followed by the arguments after `--`. */
export async function runExploration(operands: readonly string[], flags: ExploreFlags): Promise<void> {
  tuneForSustainedLoad()
  const { signal } = new Interruption()
  const progress = new ExploreProgress(signal)
  let junit: string | undefined
  let report: Report
  try {
    junit = flags.junit && emptyJunitFile(flags.junit)
    readAcceptedIds(flags)
    const options = { ...(await optionsOf(operands, flags)), signal }
    report = await exploreAndReport(options, {
      isListOnly: flags.list === true,
      ...(operands.length === options.command.length && { project: '.' }),
      replay: plan => replayCommand({ '--for': undefined, '--plan': plan }),
      onProgress: event => progress.handleEvent(event)
    })
  } catch (error) {
    report = buildErrorReport(toErrorDetails(describeError(error)), 0)
  }
  progress.end()
  writeAcceptedIds(flags, { ...report, findings: [...report.notes.filter(isLoggedError), ...report.findings] })
  printReport(report, flags, junit)
  exitWhenWritten() // A steps module may keep the process alive.
}

function printReport(report: Report, { output, showUnused = false }: ExploreFlags, junit: string | undefined): void {
  process.exitCode = exitCodeOf(report.result)
  if (output === 'json') writeJson(report)
  if (report.error !== undefined) writeError(`${formatReportText(report)}\n`)
  else if (output === 'text') write(`${formatReportText(report, { listsUnused: showUnused })}\n`)
  try {
    if (junit !== undefined) writePrivateOutput(junit, formatJunitReport(report))
  } catch (error) {
    printError(error)
    process.exitCode = exitCodeOf('error')
  }
}

async function optionsOf(operands: readonly string[], flags: ExploreFlags): Promise<ExploreOptions> {
  const {
    for: forMs,
    plan: plans,
    patience: patienceMs,
    rest: restMs,
    nodes,
    runtime,
    kubernetesVersion,
    env,
    isolate,
    cache,
    ignore = [],
    writeAccept: _writeAccept,
    list: _,
    junit: __,
    output: ___,
    showUnused: ____,
    ...passthroughFlags
  } = flags
  const command = process.argv.includes('--') ? process.argv.slice(process.argv.indexOf('--') + 1) : []
  const paths = operands.slice(0, operands.length - command.length)
  const example = '`kabuki explore steps/ --crds config/crd -- ./bin/manager`'
  if (command.length === 0) throw new Error(`put the operator's command after --, as in ${example}`)
  if (paths.length === 0 && !isProject('.'))
    throw new Error(
      `put the steps before --, as in ${example}, or run this in the root of a kubebuilder or operator-sdk project`
    )
  const [first = ''] = paths
  const module = paths.length === 1 && isModule(first) ? await readStepsModule(first) : { steps: paths }
  return {
    ...module,
    ...passthroughFlags,
    command,
    env: { ...module.env, ...env },
    ignore: [module.ignore ?? [], ignore].flat(),
    cluster: { ...module.cluster, ...definedFieldsOf({ nodes, runtime, kubernetesVersion }) },
    ...(cache && { cache: join(cacheFolder(), 'explore') }),
    ...(!isolate && { isolate }),
    ...definedFieldsOf({ forMs, patienceMs, restMs, plans })
  }
}
