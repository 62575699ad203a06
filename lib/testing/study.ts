// `study()` runs a study in a child process, with the code of `kabuki study`. So both give the same results, and the
// simulations share neither the caller's memory nor its test runner's hooks.

import { fork } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { studyProcessUrl } from '../hosts/threads/index.js'
import type { StudyReport } from '../tools/study/report/index.js'

/** These are the flags of `kabuki study`. */
export interface StudyOptions {
  /** The number of runs of each variant. The default is 100, or 20 in a comparison; with `threads`, 5 or 12. */
  readonly seeds?: number | undefined
  /** The first seed. The default is that of the file, or 1. */
  readonly seed?: number | undefined
  /** Compares the experiment with runs that leave out these steps, by name or number. */
  readonly without?: readonly (string | number)[] | undefined
  /** The number of simulations to run at once. The default is one for each core. */
  readonly jobs?: number | undefined
  /** Runs real clusters instead of the simulator, one at a time. */
  readonly threads?: boolean | undefined
  /** Lets the file's `cluster` use this machine's files and ports, and outside addresses. */
  readonly allowHostAccess?: boolean | undefined
  /** The file to which the page with the plots is written. */
  readonly html?: string | undefined
  /** Where `threads` saves traces. The default is `.kabuki/study`. */
  readonly out?: string | undefined
  /** Stops the runs. The promise then rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined
  /** Is called after each run, and once a second. */
  readonly onProgress?: ((progress: StudyProgress) => void) | undefined
}

export interface StudyProgress {
  readonly finishedRuns: number
  readonly runs: number
  /** The line that the command shows. */
  readonly text: string
}

export type StudyMessage =
  | { readonly progress: StudyProgress }
  | { readonly report: StudyReport; readonly warnings: readonly string[] }
  | { readonly error: string }

const flags = {
  seeds: '--seeds',
  seed: '--seed',
  without: '--without',
  jobs: '--jobs',
  threads: '--threads',
  allowHostAccess: '--allow-host-access',
  html: '--html',
  out: '--out'
}
const errorLengthMax = 4_096

/**
 * Runs a study like `kabuki study`, and returns what `-o json` prints. Two experiments are compared, and saved results
 * are joined. A failed check is a result, and so is a run without a verdict. An invalid file or option rejects.
 */
export async function study(files: string | readonly string[], options: StudyOptions = {}): Promise<StudyReport> {
  const { signal, onProgress, ...flagOptions } = options
  const paths = [files].flat()
  if (paths.length === 0 || paths.some(file => typeof file !== 'string'))
    throw new TypeError("study needs the path of a file, or several, as in study('elections.yaml', { seeds: 10 })")
  const args = [...Object.entries(flagOptions).flatMap(([name, value]) => toArgs(name, value)), '--', ...paths]
  signal?.throwIfAborted()
  return runProcess(args, { signal, onProgress })
}

function toArgs(name: string, value: unknown): string[] {
  if (!Object.hasOwn(flags, name))
    throw new TypeError(`study has no option ${name}: there are ${Object.keys(flags).join(', ')}, signal, onProgress`)
  const flag = flags[name as keyof typeof flags]
  if (value === undefined || value === false) return []
  return value === true ? [flag] : [value].flat().map(each => `${flag}=${each}`)
}

/** Settles only once the process has ended, and so has stopped its clusters. */
function runProcess(args: readonly string[], { signal, onProgress }: StudyOptions): Promise<StudyReport> {
  // Keep the test runner's loaders and coverage out of the process.
  const { NODE_OPTIONS: _, NODE_V8_COVERAGE: __, ...env } = process.env
  const child = fork(fileURLToPath(studyProcessUrl), args, {
    env,
    execArgv: [],
    stdio: ['ignore', 'ignore', 'pipe', 'ipc']
  })
  let outcome: { readonly report: StudyReport } | { readonly error: unknown } | undefined
  const stop = (error: unknown): void => {
    outcome ??= { error }
    if (child.connected) child.disconnect()
  }
  const abort = (): void => stop(signal?.reason)
  signal?.addEventListener('abort', abort)
  let errors = ''
  child.stderr?.setEncoding('utf8').on('data', text => {
    errors = (errors + text).slice(-errorLengthMax)
  })
  child.on('message', (message: StudyMessage) => {
    if ('error' in message) return stop(new Error(message.error))
    if ('report' in message) {
      for (const warning of message.warnings) process.emitWarning(warning, 'KabukiWarning')
      outcome ??= { report: message.report }
      return child.disconnect()
    }
    try {
      onProgress?.(message.progress)
    } catch (error) {
      stop(error)
    }
  })
  return new Promise((resolve, reject) => {
    child.on('error', reject)
    child.on('exit', (code, signalName) => {
      signal?.removeEventListener('abort', abort)
      outcome ??= { error: new Error(`the study's process ended with ${signalName ?? code}: ${errors}`) }
      if ('report' in outcome) resolve(outcome.report)
      else reject(outcome.error)
    })
  })
}
