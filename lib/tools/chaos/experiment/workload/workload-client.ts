// Performs reads and writes through the client processes, and decides the outcome of each.

import type { ClientRequest, TimedResponse } from '../../clients/index.js'
import type { ExperimentHost, Task } from '../cluster-interface.js'
import type { DataWorkload } from '../experiment.js'
import type { ClientPods } from './client-pods.js'
import { type Completion, completionOf } from './client-response.js'
import { describeUnusualOutput, type PrintedValues, UsualOutput, type ValueSequence } from './command-output.js'
import type { Operation } from './history.js'
import { commandTimeoutMsMax } from './workload-parser.js'

export interface WorkloadContext {
  readonly host: Pick<ExperimentHost, 'nowMs'>
  readonly workload: DataWorkload
  readonly pods: Pick<ClientPods, 'exec' | 'perform' | 'nodes' | 'nodeAt'>
}

/** An operation, and what its client printed. */
export interface Performed {
  readonly operation: Operation
  readonly output: Completion
  readonly printed: PrintedValues
}

/** The pause before a command is tried again, before the first step and after healing. */
export const retryMs = 500
/** A fast client works for this long before it reports back. */
export const batchMs = 200
const slowCommandFactor = 3
const otherValuesMax = 1_000
const emptyPattern = /^\W*(?:nil|null|none|empty \w+)\W*$/i
const noValues: PrintedValues = { written: [], other: [], embedded: [] }

/**
 * The timeout of what does more than one operation: the setup, a program's start, a read of a set, and the search for a
 * target.
 */
export const slowTimeoutMs = ({ timeoutMs }: DataWorkload): number =>
  Math.min(commandTimeoutMsMax, slowCommandFactor * timeoutMs)

export class WorkloadClient {
  readonly history: Operation[] = []
  readonly usualWrite = new UsualOutput()
  readonly usualRead = new UsualOutput()
  /** The numbers that were stored before this run. */
  readonly preexisting = new Set<string>()
  readonly values: ValueSequence
  /** Why the read before the first write failed, or an empty string. Some programs fail if there is no data. */
  initialReadFailure = ''
  isFinal = false
  readonly #context: WorkloadContext

  constructor(context: WorkloadContext, values: ValueSequence) {
    this.#context = context
    this.values = values
  }

  *write(client: number, restarts = false): Task<Performed> {
    return (yield* this.perform(client, [this.values.next()], restarts))[0] as Performed
  }

  *read(client: number): Task<Performed> {
    return (yield* this.perform(client, [null]))[0] as Performed
  }

  /**
   * Writes each value, and reads for each null. It may stop after any of them. The caller adds the operations to the
   * history.
   */
  *perform(client: number, values: readonly (number | null)[], restarts = false): Task<Performed[]> {
    const { pods, workload } = this.#context
    const { client: program, check, everyMs } = workload
    const requests = values.map(
      (value): ClientRequest => ({
        ...{ f: value === null ? 'read' : check === 'set' ? 'add' : 'write', value, process: client },
        ...(program === '' && { script: value === null ? workload.read : `export VALUE=${value}; ${workload.write}` })
      })
    )
    const timeoutMs = check === 'set' && values[0] === null ? slowTimeoutMs(workload) : workload.timeoutMs
    const firstTimeoutMs = program === '' ? timeoutMs : slowTimeoutMs(workload)
    const responses = yield* pods.perform(client, {
      program,
      restarts,
      requests,
      everyMs,
      forMs: batchMs,
      timeoutMs,
      firstTimeoutMs
    })
    return responses.map((original, index) => {
      const [value, node] = [values[index] ?? null, pods.nodeAt(client)]
      const response = value === null ? this.#validateRead(original) : original
      const output = completionOf(response, node, timeoutMs)
      const [{ outcome, failure, clientError }, { invokedMs, returnedMs }] = [output, response]
      const kind = value === null ? 'read' : 'write'
      const plain: Operation = {
        kind,
        client,
        node,
        invokedMs,
        returnedMs,
        outcome,
        value: value === null ? null : `${value}`,
        failure,
        isFinal: this.isFinal
      }
      const operation = clientError === undefined ? plain : { ...plain, clientError }
      if (value !== null) return { operation: this.#judgeWrite(operation, output), output, printed: noValues }
      const returned = response.kind === 'json' && response.type === 'ok' ? [response.value ?? []].flat() : []
      const performed = {
        operation,
        output,
        printed: program === '' ? this.values.find(output.stdout) : this.values.classify(returned)
      }
      return {
        ...performed,
        operation: check === 'set' ? this.#judgeSetRead(performed) : this.#judgeRegisterRead(performed)
      }
    })
  }

  #validateRead(response: TimedResponse): TimedResponse {
    if (response.kind !== 'json' || response.type !== 'ok') return response
    const [{ type, value, invokedMs, returnedMs }, isSet] = [response, this.#context.workload.check === 'set']
    if (value !== undefined && Array.isArray(value) === isSet) return response
    const reason = `needs ${isSet ? 'an array' : 'one number or null'} as the "value" of a read`
    return { kind: 'invalid', line: JSON.stringify({ type, value }), reason, invokedMs, returnedMs }
  }

  #judgeWrite(operation: Operation, output: Completion): Operation {
    const unusualOutput = output.code === 0 && output.failure === '' ? this.usualWrite.difference(output) : ''
    if (unusualOutput === '') return operation
    return {
      ...operation,
      unusualOutput,
      ...(this.usualWrite.isError(output) && { outcome: 'info', failure: unusualOutput })
    }
  }

  /**
   * A command without any value may hide an error. That is likely during a fault, because the set was not empty before.
   */
  #judgeSetRead({ operation, output, printed }: Performed): Operation {
    const { client: program, consumes } = this.#context.workload
    const sorted = Int32Array.from(printed.written).sort()
    const other = printed.other.filter(number => !this.preexisting.has(number)).slice(0, otherValuesMax)
    if (program !== '') return { ...operation, found: { written: sorted, other } }
    const isEmpty = sorted.length === 0
    const found = { written: withoutRepeatedPrints(sorted), other: isEmpty ? [] : other }
    const message =
      isEmpty && !consumes ? (this.#messageIn(output) ?? other[0] ?? (this.isFinal ? undefined : '')) : undefined
    return {
      ...operation,
      found,
      ...(message !== undefined && { outcome: 'info', failure: operation.failure || describeUnusualOutput(message) })
    }
  }

  #judgeRegisterRead({ operation, output, printed: { written, other } }: Performed): Operation {
    if (operation.outcome !== 'ok') return operation
    const [value = null, second] = new Set(written.length > 0 ? written.map(String) : other)
    const message = written.length === 0 ? this.#messageIn(output) : undefined
    const failure = second === undefined ? message && describeUnusualOutput(message) : 'it printed several values'
    return failure === undefined
      ? { ...operation, value }
      : { ...operation, outcome: 'info', failure, unusualOutput: failure }
  }

  #messageIn({ stdout, stderr }: Completion): string | undefined {
    return this.usualRead.unusualLines(`${stdout}\n${stderr}`).find(line => !emptyPattern.test(line))
  }
}

/** A command may print every value several times, such as once as a key. */
function withoutRepeatedPrints(sorted: Int32Array): Int32Array {
  let [fewest, start] = [sorted.length, 0]
  for (let index = 1; index <= sorted.length && fewest > 1; index++)
    if (sorted[index] !== sorted[start]) [fewest, start] = [Math.min(fewest, index - start), index]
  return fewest > 1 ? sorted.filter((_, index) => index % fewest === 0) : sorted
}
