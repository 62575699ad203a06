// Performs the steps `apply`, `patch` and `delete`.
//
// A step with `within` repeats a request that the API did not serve, for that long. Each of its requests names one
// state of its object, so repeating one that has taken effect does no harm.

import { type ApiResult, isNotFound } from '../../../kubernetes/client/index.js'
import { matchesGlob } from '../../../runtime/std/index.js'
import { describeRejection } from '../../manifests/index.js'
import { describeApiError, type ExperimentApiClient } from './api-client.js'
import { type ExperimentHost, ExperimentRunError, sleep, startDeadline, type Task } from './cluster-interface.js'
import type { ConditionResult, ObjectSelection } from './expected-condition.js'
import type { ActionStep, Manifest } from './experiment.js'

type WriteStep = Extract<ActionStep, { verb: 'apply' | 'patch' | 'delete' }>

/** Sends a request until the API has served it, or the step's time is over. */
type Send = <T>(request: () => Task<ApiResult<T>>) => Task<ApiResult<T>>

const retryMs = 500
const malformedPattern = /strict decoding error|cannot unmarshal|failed to create typed patch object/

export const toConditionResult = (response: ApiResult<unknown>): ConditionResult =>
  response.ok ? { holds: true, text: '' } : { holds: false, text: describeApiError(response.error) }

export function senderFor(host: ExperimentHost, withinMs: number): Send {
  const isOver = startDeadline(host, withinMs)
  return function* (request) {
    for (; ; yield* sleep(host, retryMs)) {
      const response = yield* request()
      if (response.ok || !response.error.retryable || isOver()) return response
    }
  }
}

export function* writeObjects(
  host: ExperimentHost,
  client: ExperimentApiClient,
  step: WriteStep
): Task<ConditionResult> {
  const send = senderFor(host, step.withinMs)
  if (step.verb === 'apply') return yield* apply(client, send, step.manifests)
  const object = yield* resolvePattern(client, send, step.object)
  if ('holds' in object) return object
  if (step.verb === 'delete') return yield* remove(client, send, object)
  const response = yield* send(() => client.patch(object, step.patch))
  rejectMalformed(response, step.path)
  return toConditionResult(response)
}

/** A field that the kind does not have, or a value of the wrong type, is a mistake in the file and no finding. */
function rejectMalformed(response: ApiResult<unknown>, path: string): void {
  if (!response.ok && malformedPattern.test(response.error.message))
    throw new ExperimentRunError(response.error.message, path)
}

function* apply(client: ExperimentApiClient, send: Send, manifests: readonly Manifest[]): Task<ConditionResult> {
  for (const manifest of manifests) {
    const response = yield* send(() => client.apply(manifest.object, manifest.path))
    rejectMalformed(response, manifest.path)
    const { holds, text } = toConditionResult(response)
    if (!holds) return { holds, text: describeRejection(manifest, text) }
  }
  return { holds: true, text: '' }
}

/** An object that is missing at a later attempt counts as deleted, because an earlier attempt may have done that. */
function* remove(client: ExperimentApiClient, send: Send, object: ObjectSelection): Task<ConditionResult> {
  let attempts = 0
  const response = yield* send(() => {
    attempts++
    return client.delete(object)
  })
  return attempts > 1 && isNotFound(response) ? { holds: true, text: '' } : toConditionResult(response)
}

/** A name with `*` means the first object that matches it and is not being deleted yet. */
function* resolvePattern(
  client: ExperimentApiClient,
  send: Send,
  object: ObjectSelection
): Task<ObjectSelection | ConditionResult> {
  const pattern = object.name ?? ''
  if (!pattern.includes('*')) return object
  const list = yield* send(() => client.list({ ...object, name: undefined }))
  if (!list.ok) return toConditionResult(list)
  const name = list.value.items.find(
    ({ metadata }) => metadata.deletionTimestamp === undefined && matchesGlob(pattern, metadata.name)
  )?.metadata.name
  if (name === undefined) return { holds: false, text: `nothing matches ${object.resource}/${pattern}` }
  return { ...object, name }
}
