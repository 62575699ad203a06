// Adds reads to the history after healing, until their result can be trusted or the time is up.

import { sleep, type Task } from '../cluster-interface.js'
import { excerptOf } from './command-output.js'
import { isSuccessful, type Operation } from './history.js'
import { QueueDrain } from './queue-drain.js'
import { ReadAgreement } from './read-agreement.js'
import { type Performed, retryMs, type WorkloadClient, type WorkloadContext } from './workload-client.js'

const pauseMsMin = 100
const readsPerSettle = 10
/**
 * The history keeps every read. Large sets are read less often, so that the final reads return about this many values
 * at most.
 */
const valuesReadMax = 50_000_000

/** Returns warnings about output that the history leaves out. */
export function* readFinalState(context: WorkloadContext, client: WorkloadClient): Task<string[]> {
  const { host, workload } = context
  client.isFinal = true
  const read = workload.check === 'register' ? readRegister : workload.consumes ? drainQueue : readSet
  const last = yield* read(context, client, host.nowMs() + workload.withinMs + workload.settleMs)
  return last === undefined ? [] : outputWarnings(client, last)
}

type FinalReader = (context: WorkloadContext, client: WorkloadClient, deadlineMs: number) => Task<Performed | undefined>

const readRegister: FinalReader = function* ({ host, pods, workload }, client, deadlineMs) {
  for (let attempt = 0; ; yield* sleep(host, retryMs)) {
    const [{ operation }] = (yield* client.perform(attempt++ % pods.nodes.length, [null], workload.client !== '')) as [
      Performed
    ]
    client.history.push(operation)
    if (isSuccessful(operation) || host.nowMs() >= deadlineMs) return undefined
  }
}

const readSet: FinalReader = function* ({ host, pods, workload }, client, deadlineMs) {
  const agreement = new ReadAgreement(workload.settleMs)
  const sharedMs = ((deadlineMs - host.nowMs()) * client.history.length) / valuesReadMax
  const pauseMs = Math.max(pauseMsMin, sharedMs, Math.min(retryMs, workload.settleMs / readsPerSettle))
  for (let attempt = 0; ; yield* sleep(host, pauseMs)) {
    const index = attempt++ % pods.nodes.length
    // A new process has no cache, and its connection may reach another replica.
    const [marker, read] = [yield* client.write(index, workload.client !== ''), yield* client.read(index)]
    for (const { operation } of [marker, read]) record(client, agreement, operation)
    if (agreement.isSettled) return read
    // Reads that agree may finish settling after the deadline.
    const isAgreeing =
      isSuccessful(read.operation) &&
      agreement.isMarked(read.operation) &&
      (agreement.reads.length > 1 || !agreement.hasChanged)
    if (host.nowMs() >= deadlineMs && !isAgreeing) return undefined
  }
}

const drainQueue: FinalReader = function* ({ host, pods, workload }, client, deadlineMs) {
  const drain = new QueueDrain(workload.settleMs, client.initialReadFailure)
  for (const operation of client.history) drain.add(operation)
  // An early read could take the values from a replica that is about to discard them.
  yield* sleep(host, workload.settleMs)
  for (let attempt = 0, marked: Performed | undefined; ; yield* sleep(host, retryMs)) {
    const index = attempt++ % pods.nodes.length
    const marker = yield* client.write(index)
    record(client, drain, marker.operation)
    for (; marker.output.failure === ''; yield) {
      const read = yield* client.read(index)
      record(client, drain, read.operation)
      if (read.printed.written.length > 0) marked = read
      if (drain.isEmpty || (host.nowMs() >= deadlineMs && !drain.isMarked)) break
    }
    if (drain.isSettled) return marked
    if (host.nowMs() >= deadlineMs && !drain.isMarked) return undefined
  }
}

function record({ history }: WorkloadClient, observer: ReadAgreement | QueueDrain, operation: Operation): void {
  history.push(operation)
  observer.add(operation)
}

function outputWarnings(client: WorkloadClient, { output, printed }: Performed): string[] {
  const invented = printed.embedded.find(number => !client.preexisting.has(number))
  const line = client.usualRead.unusualLines(output.stdout).find(text => client.values.find(text).written.length === 0)
  return [
    ...(invented === undefined
      ? []
      : [
          `the final read printed ${invented}, which no client wrote. It was ignored because of the text around it: print only the values`
        ]),
    ...(line === undefined
      ? []
      : [`the final read printed "${excerptOf(line)}", which is not a number and was ignored`])
  ]
}
