// Reads the data after healing, and retries until the result can be trusted.
//
// A read of a set counts only if it returns a *marker*, which is a value that was written after healing. That excludes stale replicas,
// and errors that a command hides. A value is lost only if all such reads lack it for the `settle` time, while no other value appears.

import { formatCount, formatDuration } from '../../../runtime/std/index.js'
import { sleep, type Task } from '../cluster-interface.js'
import { excerptOf } from './command-output.js'
import { isAcknowledgedWrite } from './history.js'
import { retryMs, type WorkloadClient, type WorkloadContext } from './workload-client.js'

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
    if (read.failure === '') return emptyFinalRead
    if (host.nowMs() >= deadlineMs) return failedRead(workload.withinMs, read.failure)
  }
}

export function* readFinalSet({ host, pods, workload }: WorkloadContext, client: WorkloadClient): Task<FinalRead> {
  const { withinMs, settleMs, consumes } = workload
  const acknowledged = client.history.filter(isAcknowledgedWrite).map(({ value }) => value as string)
  const [markers, consumedUnexpected] = [new Set<string>(), new Set<string>()]
  const agreement = new ReadAgreement(settleMs)
  let [reason, interruption] = ['', '']
  for (
    let attempt = 0, deadlineMs = host.nowMs() + withinMs + settleMs;
    attempt === 0 || host.nowMs() < deadlineMs;
    yield* sleep(host, retryMs)
  ) {
    const node = pods.nodeAt(attempt++)
    const { operation: marker, output } = yield* client.write(node)
    markers.add(marker.value)
    reason = marker.failure && `it needs a new write, but ${marker.failure}`
    if (consumes && output.failure !== '') continue
    const read = yield* client.read(node)
    const unexpected = read.other.filter(number => !client.preexisting.has(number))
    if (consumes) {
      interruption ||= read.failure
      for (const number of unexpected) consumedUnexpected.add(number)
    }
    if (read.failure !== '' || !read.written.some(value => markers.has(value))) {
      reason = read.failure || reason || `it lacks the newest values, and ends with "${excerptOf(read.stderr) || excerptOf(read.stdout)}"`
      continue
    }
    const present = consumes ? client.consumed : new Set(read.written)
    const missing = acknowledged.filter(value => !present.has(value))
    const result = agreement.add(host.nowMs(), { missing, unexpected: consumes ? [...consumedUnexpected] : unexpected })
    reason = 'its results keep changing, so the replicas may disagree'
    if (result === undefined) continue
    if (missing.length > 0 && interruption !== '')
      return {
        ...emptyFinalRead,
        failure: `a failed read may have consumed the ${formatCount(missing.length, 'missing value')}: ${interruption}`
      }
    return { ...result, failure: '', warnings: [...agreement.warnings, ...outputWarnings(client, read)] }
  }
  return failedRead(withinMs + settleMs, reason)
}

function outputWarnings(
  client: WorkloadClient,
  { stdout, written }: { readonly stdout: string; readonly written: readonly string[] }
): string[] {
  const counts = new Map<string, number>()
  for (const value of written) counts.set(value, (counts.get(value) ?? 0) + 1)
  const usualCount = [...counts.values()].reduce((a, b) => Math.min(a, b)) // A read may print each value as a key too.
  const duplicates = [...counts.values()].filter(count => count > usualCount).length
  const line = client.usualRead.unusualLines(stdout).find(text => client.values.find(text).written.length === 0)
  return [
    ...(duplicates > 0 ? [`the final read returned ${formatCount(duplicates, 'value')} more than once, which a set allows`] : []),
    ...(line === undefined ? [] : [`the final read printed "${excerptOf(line)}", which is not a number and was ignored`])
  ]
}

type Anomalies = Pick<FinalRead, 'missing' | 'unexpected'>

const countOf = ({ missing, unexpected }: Anomalies): number => missing.length + unexpected.length

function intersect(values: readonly string[], others: readonly string[]): string[] {
  const set = new Set(others)
  return values.filter(value => set.has(value))
}

/** Decides when consecutive reads agree: either none has an anomaly, or they share the same ones for long enough. */
class ReadAgreement {
  readonly warnings = new Set<string>()
  readonly #settleMs: number
  #shared: Anomalies = { missing: [], unexpected: [] }
  #sinceMs = 0
  #count = 0

  constructor(settleMs: number) {
    this.#settleMs = settleMs
  }

  add(nowMs: number, read: Anomalies): Anomalies | undefined {
    const before = this.#shared
    const shared = { missing: intersect(before.missing, read.missing), unexpected: intersect(before.unexpected, read.unexpected) }
    const isRelapse = countOf(before) === 0 && countOf(read) > 0
    if (isRelapse && this.#count > 0) this.warnings.add('one final read was correct and a later one was not, so the replicas may disagree')
    if (isRelapse || countOf(shared) < countOf(before)) {
      this.#shared = countOf(shared) > 0 ? shared : read
      this.#sinceMs = nowMs
      this.#count = 0
    }
    const isSettled = countOf(this.#shared) === 0 || nowMs - this.#sinceMs >= this.#settleMs
    return ++this.#count >= agreeingReadsMin && isSettled ? this.#shared : undefined
  }
}
