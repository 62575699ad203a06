// Explains why a run without faults cannot serve as a reference, and what to do next.

import { detectOverload } from '../../../runtime/platform/index.js'
import {
  describeFailedCalls,
  inClusterAdvice,
  isBackgroundRequest,
  qualifiedResourceOf,
  type RecordedRun,
  redactedLogOf
} from '../analysis/index.js'
import { ExploreError, RejectedStepError } from './explore-error.js'
import type { RunResult } from './operator-test-cluster.js'

/** The last alternative is the message of Windows. */
export const portInUse = /address already in use|EADDRINUSE|only one usage of each socket address/i

/** Returns the reason why a run without faults cannot serve as a reference. */
export function failureOf({ run, operatorRequests }: RunResult): ExploreError | undefined {
  const { steps, exits } = run
  const log = redactedLogOf(run)
  const [exit] = exits
  const last = steps.at(-1)
  if (exit !== undefined) {
    const cause = exit.signal === null ? `with code ${exit.code}` : `on ${exit.signal}`
    const [reason, when] =
      exit.step === 'start' ? (['not-started', 'at startup'] as const) : (['exited', `in step ${exit.step}`] as const)
    const lostLease = /leader ?election lost/i.test(log) ? detectOverload() : undefined
    return new ExploreError(
      reason,
      `the operator exited ${cause} ${when}, with no fault injected`,
      withFailedCalls(run, lostLease ?? exitAdvice(run, operatorRequests)),
      log
    )
  }
  if (operatorRequests.length === 0)
    return new ExploreError(
      'not-started',
      'the operator is running but sends no API requests',
      withFailedCalls(run, connectAdvice),
      log
    )
  if (last?.refusal !== undefined) {
    const error = new RejectedStepError(last.name, last.refusal, log)
    const lacksKind = last.lacksKind || /could not find the requested resource|404 page not found/.test(last.refusal)
    return lacksKind ? new ExploreError('unknown-kind', error.message, crdAdvice, log) : error
  }
  if (last?.isAtRest === false)
    return new ExploreError(
      'restless',
      `the operator never settles in step ${last.name}, with no fault injected`,
      withFailedCalls(run, neverSettlesAdvice(run)),
      log
    )
  return undefined
}

export function neverWritesError({ run, operatorRequests }: RunResult): ExploreError {
  const open = operatorRequests.filter(
    entry => entry.verb === 'watch' && entry.code === 200 && !isBackgroundRequest(entry)
  )
  const watched = new Set(
    open.map(entry => `${qualifiedResourceOf(entry)}${entry.namespace && ` in ${entry.namespace}`}`)
  )
  const watches = watched.size === 0 ? 'It watches nothing.' : `It watches ${[...watched].join(', ')}.`
  const requests = run.steps.flatMap(step => step.requests)
  const advice =
    deniedAdvice(requests) ??
    `${watches} Make sure that a step creates an object of a kind and namespace that it watches.`
  return new ExploreError(
    'never-writes',
    'the operator changes nothing in any step',
    withFailedCalls(run, advice),
    redactedLogOf(run)
  )
}

const withFailedCalls = ({ steps, log }: RecordedRun, advice: string): string =>
  [...describeFailedCalls(steps), advice, ...inClusterAdvice(log)].join('\n')

const connectAdvice =
  'The operator must use $KUBECONFIG. If it takes the path as a flag, write {kubeconfig} as the value. In-cluster login works only on Linux, with permission to create a mount namespace. Set other environment variables with --env.'
const crdAdvice = 'Pass the CustomResourceDefinitions with --crds, and make sure that they serve that version.'

function exitAdvice({ log }: RecordedRun, operatorRequests: RunResult['operatorRequests']): string {
  if (portInUse.test(log)) return 'Use {port} for each port that it listens on, or stop the program that has the port.'
  if (/no matches for kind|could not find the requested resource|failed to get restmapping|404/i.test(log))
    return crdAdvice
  if (/leader election namespace|in-cluster/i.test(log))
    return `${connectAdvice} If it uses leader election, set the namespace for it.`
  const usualCauses =
    'Check its output. Set the variables that it needs with --env. If its copies write the same files, pass --jobs 1.'
  return deniedAdvice(operatorRequests) ?? (operatorRequests.length === 0 ? connectAdvice : usualCauses)
}

function deniedAdvice(operatorRequests: RunResult['operatorRequests']): string | undefined {
  const denied = operatorRequests.find(entry => entry.denied !== undefined)?.denied
  return (
    denied &&
    `The operator is not allowed to ${denied.verb} ${denied.resource}. Grant that in the --rbac files, or omit --rbac.`
  )
}

function neverSettlesAdvice({ steps }: RecordedRun): string {
  const write = steps.at(-1)?.requests.findLast(({ changed }) => changed)
  if (write === undefined)
    return detectOverload() ?? 'The operator writes nothing, but it keeps a CPU busy. Look for a loop that never waits.'
  return `It keeps changing ${write.resource} ${write.name}. Fix the loop, or pass the field to --ignore if this is intended.`
}
