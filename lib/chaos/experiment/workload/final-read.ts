// Reads the data after healing, and retries until the result can be trusted.
//
// A read of a set counts only if it returns a *marker*, which is a value that was written after healing. That excludes stale replicas,
// and errors that a command hides. A value is lost only if all such reads lack it for the `settle` time, while no other value appears.
// A pass takes as long, because an old primary can be demoted some time after healing.

import { formatCount, formatDuration } from '../../../runtime/std/index.js'
import { sleep, type Task } from '../cluster-interface.js'
import { excerptOf } from './command-output.js'
import { SetReader } from './set-reader.js'
import { type ReadOutput, retryMs, type WorkloadClient, type WorkloadContext } from './workload-client.js'

export interface FinalRead {
  /** Why there is no result. It is empty if there is one. */
  readonly failure: string
  readonly missing: readonly string[]
  /** The values that were never written. */
  readonly unexpected: readonly string[]
  readonly warnings: readonly string[]
}

/** A Service may send each read to another replica, so one read does not decide. */
const agreeingReadsMin = 3

export const emptyFinalRead: FinalRead = { failure: '', missing: [], unexpected: [], warnings: [] }

const failedRead = (withinMs: number, reason: string): FinalRead => ({
  ...emptyFinalRead,
  failure: `the final read did not succeed within ${formatDuration(withinMs)}: ${reason}`
})

/** Adds reads to the history until one succeeds. */
export function* readFinalRegister({ host, pods, workload }: WorkloadContext, client: WorkloadClient): Task<FinalRead> {
  const deadlineMs = host.nowMs() + workload.withinMs
  for (let attempt = 0; ; yield* sleep(host, retryMs)) {
    const read = yield* client.readRegister(pods.nodeAt(attempt++))
    client.history.push(read)
    if (read.failure === '') return { ...emptyFinalRead, warnings: missingKeyWarnings(client) }
    if (host.nowMs() >= deadlineMs) return failedRead(workload.withinMs, read.failure)
  }
}

function missingKeyWarnings({ history, initialReadFailure }: WorkloadClient): string[] {
  const count = history.filter(({ kind, failure }) => kind === 'read' && failure === initialReadFailure).length
  if (initialReadFailure === '' || count === 0) return []
  return [
    `${formatCount(count, 'read')} failed in the same way as before the first write (${initialReadFailure}), so the value may have been lost: make \`read\` exit with 0 for a missing key`
  ]
}

export function* readFinalSet(context: WorkloadContext, client: WorkloadClient): Task<FinalRead> {
  const { host, pods, workload } = context
  const { withinMs, settleMs, consumes } = workload
  const deadlineMs = host.nowMs() + withinMs + settleMs
  const reader = new SetReader(context, client, deadlineMs)
  const agreement = new ReadAgreement(host.nowMs(), settleMs)
  for (let attempt = 0; ; yield* sleep(host, retryMs)) {
    const read = yield* reader.read(pods.nodeAt(attempt++))
    if (typeof read === 'string') {
      if (host.nowMs() >= deadlineMs) return failedRead(withinMs + settleMs, read)
      continue
    }
    const result = agreement.add(host.nowMs(), read)
    if (result !== undefined) {
      const failure = reader.doubtAbout(result.missing) || agreement.failure
      if (failure !== '') return { ...emptyFinalRead, failure }
      const warnings = consumes ? [] : [...agreement.warnings, ...reader.pagingWarnings(result.missing)]
      return { ...result, failure, warnings: [...warnings, ...outputWarnings(client, read.output)] }
    }
    // Correct reads may finish settling after the deadline.
    if (host.nowMs() >= deadlineMs && countOf(read) > 0)
      return failedRead(withinMs + settleMs, 'its results keep changing, so the replicas may disagree')
  }
}

function outputWarnings(client: WorkloadClient, { stdout, written, embedded }: ReadOutput): string[] {
  const invented = embedded.find(number => !client.preexisting.has(number))
  const counts = new Map<string, number>()
  for (const value of written) counts.set(value, (counts.get(value) ?? 0) + 1)
  const usualCount = [...counts.values()].reduce((a, b) => Math.min(a, b)) // A read may print each value as a key too.
  const duplicates = [...counts.values()].filter(count => count > usualCount).length
  const line = client.usualRead.unusualLines(stdout).find(text => client.values.find(text).written.length === 0)
  return [
    ...(duplicates > 0 ? [`the final read returned ${formatCount(duplicates, 'value')} more than once, which a set allows`] : []),
    ...(invented === undefined
      ? []
      : [`the final read printed ${invented}, which no client wrote. It was ignored because of the text around it: print only the values`]),
    ...(line === undefined ? [] : [`the final read printed "${excerptOf(line)}", which is not a number and was ignored`])
  ]
}

type Anomalies = Pick<FinalRead, 'missing' | 'unexpected'>

const countOf = ({ missing, unexpected }: Anomalies): number => missing.length + unexpected.length

function intersect(values: readonly string[], others: readonly string[]): string[] {
  const set = new Set(others)
  return values.filter(value => set.has(value))
}

/** Decides when consecutive reads have agreed for long enough: either none has an anomaly, or they share the same ones. */
class ReadAgreement {
  readonly #startedMs: number
  readonly #settleMs: number
  #shared: Anomalies = { missing: [], unexpected: [] }
  #sinceMs = 0
  #count = 0
  #anomalousCount = 0
  #hasLateRelapse = false

  constructor(startedMs: number, settleMs: number) {
    this.#startedMs = startedMs
    this.#settleMs = settleMs
  }

  /** Why the latest reads are no pass although they are correct, or an empty string. */
  get failure(): string {
    return this.#hasLateRelapse && countOf(this.#shared) === 0
      ? `only some final reads were correct after ${formatDuration(this.#settleMs)}, so the replicas may disagree: raise \`settle\` if they need longer`
      : ''
  }

  get warnings(): string[] {
    return this.#anomalousCount > 0 && countOf(this.#shared) === 0
      ? [
          `${formatCount(this.#anomalousCount, 'final read')} had missing or extra values and later ones did not, so the replicas may disagree`
        ]
      : []
  }

  add(nowMs: number, read: Anomalies): Anomalies | undefined {
    const before = this.#shared
    const shared = { missing: intersect(before.missing, read.missing), unexpected: intersect(before.unexpected, read.unexpected) }
    const isRelapse = countOf(before) === 0 && countOf(read) > 0
    if (countOf(read) > 0) this.#anomalousCount++
    if (isRelapse && this.#count > 0 && nowMs - this.#startedMs >= this.#settleMs) this.#hasLateRelapse = true
    if (this.#count === 0 || isRelapse || countOf(shared) < countOf(before)) {
      this.#shared = countOf(shared) > 0 ? shared : { missing: read.missing, unexpected: read.unexpected }
      this.#sinceMs = nowMs
      this.#count = 0
    }
    const isSettled = nowMs - this.#sinceMs >= this.#settleMs
    return ++this.#count >= agreeingReadsMin && isSettled ? this.#shared : undefined
  }
}
