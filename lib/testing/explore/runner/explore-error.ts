// The error for an operator or steps that fail even without a fault, so that there is nothing to explore.

import { stripVTControlCharacters } from 'node:util'
import { truncateToWidth } from '../../../runtime/std/index.js'

type Reason =
  | 'not-started'
  | 'exited'
  | 'never-writes'
  | 'step-refused'
  | 'unknown-kind'
  | 'restless'
  | 'no-such-plan'
  | 'no-fields'
  | 'old-version'
  | 'overloaded'

const firstLinesMax = 3
const linesMax = 12
const lineLengthMax = 500
const charactersMax = 8_000

export class ExploreError extends Error {
  override readonly name = 'ExploreError'
  readonly reason: Reason
  readonly advice: string
  /** The first and last lines of the operator's output. */
  readonly output: string

  constructor(reason: Reason, message: string, advice: string, log = '') {
    super(message)
    this.reason = reason
    this.advice = advice
    this.output = excerptLog(log)
  }
}

/** The API rejected one of the user's steps, or could not call a webhook for it. */
export class RejectedStepError extends ExploreError {
  readonly step: string
  readonly refusal: string
  readonly lacksWebhookServer: boolean

  constructor(step: string, refusal: string, log: string, lacksWebhookServer = false) {
    const advice = lacksWebhookServer
      ? "The operator does not serve its webhooks with kabuki's certificate. Turn its webhook server on, with {dir} as the folder of the certificate. To skip the project's config/webhook, pass --env ENABLE_WEBHOOKS=false."
      : 'Fix the step so that it succeeds on a cluster that runs this operator.'
    super('step-refused', `step ${step} failed with no fault injected: ${refusal}`, advice, log)
    this.step = step
    this.refusal = refusal
    this.lacksWebhookServer = lacksWebhookServer
  }
}

/** Formats an error on one line, followed by the last line that the operator printed. */
export function summarizeError(error: unknown): string {
  const last = error instanceof ExploreError ? lastLines(error.output, 1) : ''
  return `${(error as Error).message}${last && `; its last output was: ${last}`}`
}

export const lastLines = (log: string, count = linesMax): string =>
  log.slice(-charactersMax).trimEnd().split('\n').slice(-count).join('\n')

/**
 * Keeps the first lines, the last lines and the last panic message. The cause of a failure is not always at the end: an
 * unknown flag is reported above a page of help, and a Go panic above its stack traces.
 */
export function excerptLog(log: string): string {
  const lines = stripVTControlCharacters(log)
    .split(/\r?\n/)
    .filter((line, at, all) => line.trim() !== '' && line !== all[at - 1])
  const panicAt = lines.findLastIndex(line => /^(panic|fatal error): /.test(line))
  const isIncluded = (at: number): boolean => at < firstLinesMax || at === panicAt || at >= lines.length - linesMax
  return lines
    .flatMap((line, at) => (isIncluded(at) ? truncateToWidth(line, lineLengthMax) : isIncluded(at - 1) ? '…' : []))
    .join('\n')
}
