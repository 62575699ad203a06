// Proves before the first step that the workload's commands work: on each node, a read must return a value that was written there.
//
// This also shows what the commands print when they succeed, and which data an earlier run has left.

import { ExperimentRunError, sleep, type Task } from '../cluster-interface.js'
import { type CommandOutput, excerptOf, ValueSequence } from './command-output.js'
import { retryMs, slowTimeoutMs, WorkloadClient, type WorkloadContext } from './workload-client.js'

interface Problem {
  readonly field: 'setup' | 'write' | 'read'
  readonly message: string
  readonly code?: number | undefined
}

/** Only a second round shows whether a write adds a value or replaces it. */
const roundsMin = 2
const commandNotFoundCode = 127

const problemOf = (field: Problem['field'], { failure, code }: CommandOutput): Problem | undefined =>
  failure === '' ? undefined : { field, message: failure, code }

/** Throws an `ExperimentRunError` if a command does not work within the workload's time limit. */
export function* takeBaseline(context: WorkloadContext, runNumber: number): Task<WorkloadClient> {
  const { pods, workload } = context
  const execOnce = (script: string): Task<CommandOutput> => pods.exec(pods.nodeAt(0), script, slowTimeoutMs(workload))
  if (workload.setup !== '')
    yield* retry(context, function* () {
      return problemOf('setup', yield* execOnce(workload.setup))
    })
  const existing = yield* execOnce(workload.read) // This may fail, because nothing was written yet.
  const client = new WorkloadClient(context, new ValueSequence(runNumber, existing.stdout), existing.failure)
  const confirmed: string[] = []
  for (let round = 0; round < Math.max(roundsMin, pods.nodes.length); round++) {
    const unconfirmed = new Map<string, CommandOutput>()
    yield* retry(context, () => writeAndRead(context, client, { node: pods.nodeAt(round), confirmed, unconfirmed }))
  }
  return client
}

function* retry({ host, workload }: WorkloadContext, attempt: () => Task<Problem | undefined>): Task<void> {
  for (const deadlineMs = host.nowMs() + workload.withinMs; ; yield* sleep(host, retryMs)) {
    const problem = yield* attempt()
    if (problem === undefined) return
    const isNotFound = problem.code === commandNotFoundCode
    if (!isNotFound && host.nowMs() < deadlineMs) continue
    const advice = isNotFound ? '. The image must have this program, and real images need `runtime: runc`' : ''
    throw new ExperimentRunError(`it fails before any fault is injected: ${problem.message}${advice}`, `${workload.path}.${problem.field}`)
  }
}

interface Round {
  readonly node: string
  /** One value that was read back in each earlier round. */
  readonly confirmed: string[]
  /** The output of this round's writes, by value. A replica may return a value only at a later attempt. */
  readonly unconfirmed: Map<string, CommandOutput>
}

function* writeAndRead(
  { workload }: WorkloadContext,
  client: WorkloadClient,
  { node, confirmed, unconfirmed }: Round
): Task<Problem | undefined> {
  const { operation, output } = yield* client.write(node)
  client.history.push({ ...operation, failure: 'it was not read back', hasUnusualOutput: false })
  if (output.failure !== '') return problemOf('write', output)
  unconfirmed.set(operation.value, output)
  const read = yield* client.read(node)
  if (read.failure !== '') return problemOf('read', read)
  const problem = (message: string): Problem => ({ field: 'read', message })
  const value = read.written.find(candidate => unconfirmed.has(candidate))
  const quote = ({ stdout, stderr }: CommandOutput): string => JSON.stringify(excerptOf(stdout) || excerptOf(stderr))
  if (value === undefined)
    return problem(
      `after a write of $VALUE=${operation.value}, which printed ${quote(output)}, it printed ${quote(read)} instead of that value`
    )
  const stray = read.other.find(number => workload.check === 'register' || (confirmed.length > 0 && !client.preexisting.has(number)))
  for (const number of [...read.other, ...read.embedded]) client.preexisting.add(number)
  if (stray !== undefined) return problem(`it printed ${excerptOf(stray)}, which was not written: print only the values`)
  if (workload.check === 'register' && new Set(read.written).size > 1)
    return problem('it printed several values: print the last one, or use `check: set`')
  if (workload.check === 'set' && !workload.consumes && !confirmed.every(earlier => read.written.includes(earlier)))
    return problem('it omits earlier values: print them all, or use `check: register`, or `consumes: true` for a queue')
  if (workload.consumes && confirmed.length > 0 && confirmed.every(earlier => read.written.includes(earlier)))
    return problem('it printed the same values again: remove `consumes`')
  confirmed.push(value)
  client.usualWrite.learn(unconfirmed.get(value) ?? output)
  client.usualRead.learn(read)
  for (const [index, write] of client.history.entries()) if (write.value === value) client.history[index] = { ...write, failure: '' }
  return undefined
}
