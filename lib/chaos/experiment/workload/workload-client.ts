// Performs single reads and writes in the client pods, and decides whether each one succeeded.

import type { ExperimentHost, Task } from '../cluster-interface.js'
import type { DataWorkload } from '../experiment.js'
import type { ClientPods } from './client-pods.js'
import { type CommandOutput, describeUnusualOutput, UsualOutput, type ValueSequence } from './command-output.js'
import type { Operation } from './history.js'
import { commandTimeoutMsMax } from './workload-parser.js'

export interface WorkloadContext {
  readonly host: Pick<ExperimentHost, 'nowMs'>
  readonly workload: DataWorkload
  readonly pods: Pick<ClientPods, 'exec' | 'nodes' | 'nodeAt'>
}

export type ReadOutput = CommandOutput & ReturnType<ValueSequence['find']>

/** The pause before a command is tried again, before the first step and after healing. */
export const retryMs = 500
const slowCommandFactor = 3
const emptyRegisterPattern = /^\W*(?:nil|null|none)\W*$/i

/** The timeout of the commands that do more than one operation: the setup, a read of the whole set, and the search for a target. */
export const slowTimeoutMs = ({ timeoutMs }: DataWorkload): number => Math.min(commandTimeoutMsMax, slowCommandFactor * timeoutMs)

export class WorkloadClient {
  readonly history: Operation[] = []
  readonly usualWrite = new UsualOutput()
  readonly usualRead = new UsualOutput()
  /** The numbers that were stored before this run. */
  readonly preexisting = new Set<string>()
  /** The values that reads have removed, if the workload `consumes` them. */
  readonly consumed = new Set<string>()
  readonly values: ValueSequence
  /** Why the read before the first write failed, or an empty string. Some programs fail if there is no data. */
  readonly initialReadFailure: string
  readonly #context: WorkloadContext

  constructor(context: WorkloadContext, values: ValueSequence, initialReadFailure: string) {
    this.initialReadFailure = initialReadFailure
    this.#context = context
    this.values = values
  }

  /** Writes a new value. The caller decides whether the operation belongs in the history. */
  *write(node: string): Task<{ readonly operation: Operation & { readonly value: string }; readonly output: CommandOutput }> {
    const { host, pods, workload } = this.#context
    const [value, invokedMs] = [this.values.next(), host.nowMs()]
    const output = yield* pods.exec(node, `export VALUE=${value}; ${workload.write}`)
    const failure = output.failure || this.usualWrite.difference(output)
    const hasUnusualOutput = failure !== output.failure
    return { output, operation: { kind: 'write', node, invokedMs, returnedMs: host.nowMs(), value, failure, hasUnusualOutput } }
  }

  *read(node: string): Task<ReadOutput> {
    const { pods, workload } = this.#context
    const output = yield* pods.exec(node, workload.read, workload.check === 'set' ? slowTimeoutMs(workload) : workload.timeoutMs)
    const found = this.values.find(output.stdout)
    if (workload.consumes) for (const value of found.written) this.consumed.add(value)
    return { ...output, ...found }
  }

  *readRegister(node: string): Task<Operation> {
    const { host } = this.#context
    const invokedMs = host.nowMs()
    const { stdout, stderr, written, other, failure: commandFailure } = yield* this.read(node)
    const [value = null, second] = new Set(written.length > 0 ? written : other)
    const message = this.usualRead.unusualLines(`${stdout}\n${stderr}`).find(line => !emptyRegisterPattern.test(line))
    let failure = commandFailure
    if (second !== undefined) failure ||= 'it printed several values'
    if (written.length === 0 && message !== undefined) failure ||= describeUnusualOutput(message)
    const hasUnusualOutput = failure !== commandFailure
    return { kind: 'read', node, invokedMs, returnedMs: host.nowMs(), value: failure === '' ? value : null, failure, hasUnusualOutput }
  }
}
