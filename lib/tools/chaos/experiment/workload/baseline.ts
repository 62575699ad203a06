// Proves before the first step that the workload's clients work: on each node, a read must return a value that was
// written there.
//
// This also shows what the commands print when they succeed, and which data an earlier run has left.

import { ExperimentRunError, sleep, type Task } from '../cluster-interface.js'
import type { Completion } from './client-response.js'
import { type CommandOutput, excerptOf, formatValue, ValueSequence } from './command-output.js'
import { type Performed, retryMs, slowTimeoutMs, WorkloadClient, type WorkloadContext } from './workload-client.js'

interface Problem {
  readonly field: 'setup' | 'write' | 'read'
  readonly message: string
  readonly output?: Partial<Completion>
}

/** Only a second round shows whether a write adds a value or replaces it. */
const roundsMin = 2
const commandNotFoundCode = 127

const problemOf = (field: Problem['field'], output: CommandOutput): Problem | undefined =>
  output.failure === '' ? undefined : { field, message: output.failure, output }

/** Throws an `ExperimentRunError` if a command does not work within the workload's time limit. */
export function* takeBaseline(context: WorkloadContext, runNumber: number): Task<WorkloadClient> {
  const { pods, workload } = context
  if (workload.setup !== '')
    yield* retry(context, function* () {
      return problemOf('setup', yield* pods.exec(pods.nodeAt(0), workload.setup, slowTimeoutMs(workload)))
    })
  const client = new WorkloadClient(context, new ValueSequence(runNumber))
  const { output, printed } = yield* client.read(0) // This may fail, because nothing was written yet.
  client.values.avoid(output.stdout || printed.other.join())
  client.initialReadFailure = output.failure
  const confirmed: number[] = []
  for (let index = 0; index < Math.max(roundsMin, pods.nodes.length); index++) {
    const unconfirmed = new Map<number, CommandOutput>()
    yield* retry(context, () => writeAndRead(context, client, { index, confirmed, unconfirmed }))
  }
  return client
}

function* retry({ host, workload }: WorkloadContext, attempt: () => Task<Problem | undefined>): Task<void> {
  for (const deadlineMs = host.nowMs() + workload.withinMs; ; yield* sleep(host, retryMs)) {
    const problem = yield* attempt()
    if (problem === undefined) return
    const { code, clientError } = problem.output ?? {}
    if (code !== commandNotFoundCode && clientError !== 'invalid-response' && host.nowMs() < deadlineMs) continue
    const field = workload.client === '' || problem.field === 'setup' ? problem.field : 'client'
    const sentences = [
      `it fails before any fault is injected: ${problem.message}`,
      ...(code === commandNotFoundCode
        ? ['The image must have this program, and real images need `runtime: runc`']
        : []),
      ...(field === 'client' && clientError === 'no-response'
        ? ['It must keep running, and print and flush one line for each line that it reads']
        : [])
    ]
    throw new ExperimentRunError(sentences.join('. '), `${workload.path}.${field}`)
  }
}

interface Round {
  /** The client to use. */
  readonly index: number
  /** One value that was read back in each earlier round. */
  readonly confirmed: number[]
  /** The output of this round's writes, by value. A replica may return a value only at a later attempt. */
  readonly unconfirmed: Map<number, CommandOutput>
}

const quote = ({ output: { stdout, stderr }, printed: { written, other } }: Performed): string =>
  JSON.stringify(excerptOf(stdout) || excerptOf(stderr) || formatValue([...written, ...other].join()))

function* writeAndRead(
  { workload }: WorkloadContext,
  client: WorkloadClient,
  { index, confirmed, unconfirmed }: Round
): Task<Problem | undefined> {
  const { history, preexisting } = client
  const write = yield* client.write(index)
  const { unusualOutput: _, ...operation } = write.operation
  history.push({ ...operation, outcome: 'info', failure: 'it was not read back' })
  if (write.output.failure !== '') return problemOf('write', write.output)
  unconfirmed.set(Number(operation.value), write.output)
  const read = yield* client.read(index)
  const [{ written, other, embedded }, { found }] = [read.printed, read.operation]
  if (workload.consumes && found !== undefined) history.push({ ...read.operation, found: { ...found, other: [] } })
  if (read.output.failure !== '') return problemOf('read', read.output)
  const problem = (message: string): Problem => ({ field: 'read', message })
  const value = written.find(candidate => unconfirmed.has(candidate))
  if (value === undefined)
    return problem(
      workload.client === ''
        ? `after a write of $VALUE=${operation.value}, which printed ${quote(write)}, it printed ${quote(read)} instead of that value`
        : `after a write of ${operation.value}, a read returned ${quote(read)} instead of that value`
    )
  const stray = other.find(
    number => workload.check === 'register' || (confirmed.length > 0 && !preexisting.has(number))
  )
  for (const number of [...other, ...embedded]) preexisting.add(number)
  if (stray !== undefined)
    return problem(`it printed ${formatValue(stray)}, which was not written: print only the values`)
  if (workload.check === 'register' && new Set(written).size > 1)
    return problem('it printed several values: print the last one, or use `check: set`')
  const hasEarlier = confirmed.every(earlier => written.includes(earlier))
  if (workload.check === 'set' && !workload.consumes && !hasEarlier)
    return problem('it omits earlier values: print them all, or use `check: register`, or `consumes: true` for a queue')
  if (workload.consumes && confirmed.length > 0 && hasEarlier)
    return problem('it printed the same values again: remove `consumes`')
  confirmed.push(value)
  client.usualWrite.learn(unconfirmed.get(value) ?? write.output)
  client.usualRead.learn(read.output)
  for (const [position, earlier] of history.entries())
    if (Number(earlier.value) === value) history[position] = { ...earlier, outcome: 'ok', failure: '' }
  return undefined
}
