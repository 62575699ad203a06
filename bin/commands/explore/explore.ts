// `kabuki explore` finds bugs in an operator by injecting faults. Exit codes: 0 passed, 1 findings, 2 no verdict.

import { writeFileSync } from 'node:fs'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { junitOf, type Report, refusedReport, reportText } from '../../../lib/explore/analysis/index.js'
import { type ExploreOptions, isModule, refusalOf, reportFor } from '../../../lib/explore/runner/index.js'
import { emptyJunitFile } from '../../format/junit-file.js'
import { Interruption } from '../../interruption.js'
import { asStarted, exitWhenWritten, fail, failureText, write, writeError } from '../../output.js'
import { ExploreProgress } from './progress.js'
import { readStepsModule } from './steps-module.js'

export interface ExploreFlags
  extends Pick<
    ExploreOptions,
    'namespace' | 'env' | 'ignore' | 'accept' | 'out' | 'jobs' | 'fields' | 'upgradeFrom' | 'inCluster' | 'clock'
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
  readonly junit?: string
  readonly output: 'text' | 'json'
}

export const exitCodes = { passed: 0, failed: 1, error: 2 } as const

/** `operands` holds the paths of the steps, followed by the arguments after `--`. */
export async function runExploration(operands: readonly string[], flags: ExploreFlags): Promise<void> {
  const { signal } = new Interruption()
  const progress = new ExploreProgress(signal)
  let junit: string | undefined
  let report: Report
  try {
    junit = flags.junit && emptyJunitFile(flags.junit)
    const options = { ...(await optionsOf(operands, flags)), signal }
    report = await reportFor(options, { isListOnly: flags.list === true, replay, onProgress: event => progress.hear(event) })
  } catch (error) {
    report = refusedReport(refusalOf(failureText(error)), 0)
  }
  progress.end()
  tell(report, flags, junit)
  exitWhenWritten() // A steps module may keep the process alive.
}

function tell(report: Report, { output, showUnused = false }: ExploreFlags, junit: string | undefined): void {
  process.exitCode = exitCodes[report.result]
  if (output === 'json') write(`${JSON.stringify(report, null, 2)}\n`)
  if (report.error !== undefined) writeError(`${reportText(report)}\n`)
  else if (output === 'text') write(`${reportText(report, { listsUnused: showUnused })}\n`)
  try {
    if (junit !== undefined) writeFileSync(junit, junitOf(report))
  } catch (error) {
    fail(error)
    process.exitCode = exitCodes.error
  }
}

function typed(): { readonly own: readonly string[]; readonly operator: readonly string[] } {
  const words = process.argv.slice(process.argv.indexOf('explore', 2) + 1)
  const at = words.includes('--') ? words.indexOf('--') : words.length
  return { own: words.slice(0, at), operator: words.slice(at + 1) }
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
    list: _,
    junit: __,
    output: ___,
    showUnused: ____,
    ...alike
  } = flags
  const { operator: command } = typed()
  const paths = operands.slice(0, operands.length - command.length)
  const example = '`kabuki explore steps/ --crds config/crd -- ./bin/manager`'
  if (command.length === 0) throw new Error(asStarted(`put the operator's command after --, as in ${example}`))
  if (paths[0] === undefined) throw new Error(asStarted(`put the steps before --, as in ${example}`))
  const module = paths.length === 1 && isModule(paths[0]) ? await readStepsModule(paths[0]) : { steps: paths }
  return {
    ...module,
    ...alike,
    command,
    env: { ...module.env, ...env },
    ignore: [module.ignore ?? [], ignore].flat(),
    cluster: {
      ...module.cluster,
      ...(nodes !== undefined && { nodes }),
      ...(runtime !== undefined && { runtime }),
      ...(kubernetesVersion !== undefined && { kubernetesVersion })
    },
    ...(cache && { cache: join(process.env.XDG_CACHE_HOME || join(homedir(), '.cache'), 'kabuki/explore') }),
    ...(!isolate && { isolate }),
    ...(forMs !== undefined && { forMs }),
    ...(patienceMs !== undefined && { patienceMs }),
    ...(restMs !== undefined && { restMs }),
    ...(plans !== undefined && { plans })
  }
}

/** A replay command omits these options, which select plans or control the report. */
const notReplayed = /^(--(plan|for|accept|junit|output)|-o)$/

/** Returns the user's command line, narrowed to one plan. */
function replay(plan: string): string[] {
  const { own, operator } = typed()
  const isDropped = (word: string, at: number): boolean =>
    notReplayed.test(word.replace(/=.*|(?<=^-o).+/s, '')) || notReplayed.test(own[at - 1] ?? '') || word === '--list'
  const kept = own.filter((word, at) => !isDropped(word, at))
  return [...asStarted('kabuki explore').split(' '), ...kept, '--plan', plan, '--', ...operator]
}
