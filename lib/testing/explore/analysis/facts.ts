// States what the runs without faults showed about the pods, the calls to the application, and time. Each limits what a
// pass means.

import { firstNames, formatDuration, truncateToWidth } from '../../../runtime/std/index.js'
import { describeTargets } from './failed-calls.js'
import type { Reference } from './fault-free-reference.js'
import { restTicks } from './schedule.js'
import { isUnready, statusErrorsIn } from './updates/check-whether-spec-works.js'

const namesMax = 3
const errorLengthMax = 400

/** `waitedMs` is how long an operator that follows the clock was left alone. */
export const describeFacts = (reference: Reference, waitedMs = 0): string[] =>
  [
    describePods(reference),
    describeCalls(reference),
    describeTime(reference, waitedMs),
    describeStatus(reference),
    describeHabits(reference)
  ].flat()

const describeHabits = ({ rules: { changing }, runs }: Reference): string[] => [
  ...(changing.length > 0 ? [`What keeps changing is not compared: ${firstNames(changing, namesMax)}.`] : []),
  ...(runs.some(({ startupExits }) => startupExits?.length)
    ? ['The operator exits at startup, and works after a restart.']
    : [])
]

function describePods({ steps }: Reference): string {
  const samples = [...steps.values()].map(({ samples: [first] }) => first).filter(({ step }) => step.role === 'user')
  for (const { step, normalized } of samples) {
    const unready = new Set(step.objects.filter(isUnready).map(object => normalized.names.key(object)))
    if (unready.size > 0)
      return `Pods are not ready after step ${step.name} (${firstNames([...unready], namesMax)}), so what follows from their readiness is not tested.`
  }
  if (samples.some(({ step }) => step.objects.some(({ kind }) => kind === 'Pod'))) return 'The pods become ready.'
  return samples.some(({ step }) => step.changes.some(({ object }) => object.kind === 'Pod'))
    ? "The pods are gone after each step. A Job's simulated pods finish at once, so a finding may depend on that."
    : 'The steps start no pods.'
}

function describeCalls({ inputRuns }: Reference): string[] {
  const calls = inputRuns.flatMap(({ steps }) => steps.flatMap(({ failedCalls = [] }) => failedCalls))
  if (calls.length > 0)
    return [`Calls to ${describeTargets(calls)} fail, so what follows from their responses is not tested.`]
  return inputRuns.some(({ hasUnseenCalls }) => hasUnseenCalls)
    ? ['The operator is not isolated, so kabuki cannot see whether its connections fail.']
    : ['No connection of the operator fails.']
}

function describeTime({ runs: [run] }: Reference, waitedMs: number): string {
  if (run?.followsClock && run.schedule === undefined && waitedMs === 0)
    return 'There was no time to check whether the operator acts on a schedule. Increase --for.'
  if (run?.schedule === undefined)
    return run?.followsClock
      ? `In ${formatDuration(waitedMs)} of idle time, the operator created nothing at even intervals.`
      : "The operator does not follow the cluster's clock, so its scheduled work is tested only if it falls within a run."
  const { keys, periodMs, fields } = run.schedule
  const ignored = fields.length === 0 ? '' : `, and ignores ${firstNames(fields, namesMax)}`
  return `With time alone, the operator creates ${keys[0]} every ${formatDuration(periodMs)}. kabuki compares how many one tick creates${ignored}. By default, a "rest" plan then lasts ${restTicks} ticks.`
}

/** The longest text usually has the cause. */
function describeStatus({ steps }: Reference): string[] {
  const last = [...steps.values()].map(({ samples: [first] }) => first).findLast(({ step }) => step.role === 'user')
  const [error] = last === undefined ? [] : statusErrorsIn(last).sort((a, b) => b.length - a.length)
  return error === undefined
    ? []
    : [`Without any fault, a status of your objects says: ${truncateToWidth(error, errorLengthMax)}`]
}
