// Performs the step `why`, which puts the answer of `kabuki why` at that moment into the report.

import { formatExplanation } from '../../../observability/history/why/index.js'
import { matchesGlob } from '../../../runtime/std/index.js'
import { type ExperimentApiClient, selectAll } from './api-client.js'
import { awaitResult, type ExperimentHost, ExperimentRunError, type Task } from './cluster-interface.js'
import type { ConditionResult } from './expected-condition.js'
import type { ActionStep } from './experiment.js'
import { formatSeconds } from './timeline.js'

/** The report indents a step's details. */
const width = 68

type WhyStep = Extract<ActionStep, { verb: 'why' }>

/** A name with `*` means the first object that matches it. */
function* resolveTarget(client: ExperimentApiClient, { target, namespace }: WhyStep): Task<string> {
  const [resource = '', pattern = ''] = target.split('/')
  if (!pattern.includes('*')) return target
  const list = yield* client.list({ ...selectAll(resource), namespace })
  const name = list.ok
    ? list.value.items.map(({ metadata }) => metadata.name ?? '').find(each => matchesGlob(pattern, each))
    : undefined
  return name === undefined ? target : `${resource}/${name}`
}

/** Returns the time of the run's first step on the cluster's clock. */
function* findStartMs(host: ExperimentHost, elapsedMs: () => number): Task<number> {
  if (host.clusterMs !== undefined) return host.clusterMs() - elapsedMs()
  if (host.history === undefined) throw new ExperimentRunError('this cluster records no causes')
  const { nowMs } = yield* awaitResult(host.history())
  return nowMs - elapsedMs()
}

/** The answer counts time from the first step, as the report does. `elapsedMs` reads that on the cluster's clock. */
export function* askWhy(
  host: ExperimentHost,
  client: ExperimentApiClient,
  step: WhyStep,
  elapsedMs: () => number
): Task<ConditionResult> {
  if (host.why === undefined) throw new ExperimentRunError('this cluster records no causes', step.path)
  const target = yield* resolveTarget(client, step)
  const explanation = yield* awaitResult(host.why(target, step.namespace), step.path)
  const startMs = yield* findStartMs(host, elapsedMs)
  // The start is known only to the millisecond.
  const formatMoment = (ms: number): string => (ms < startMs - 1 ? 'set-up' : formatSeconds(Math.max(0, ms - startMs)))
  const answer = formatExplanation(explanation, { width, formatMoment })
  const flat = answer.replace(/\s+/g, ' ')
  const missing = step.contains.filter(text => !flat.includes(text))
  return {
    holds: missing.length === 0,
    text: [answer, ...missing.map(text => `The answer lacks "${text}".`)].join('\n')
  }
}
