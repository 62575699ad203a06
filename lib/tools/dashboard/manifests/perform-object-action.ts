// Performs an object action with the same requests that kubectl would make.

import type { ApiClient } from '../../../kubernetes/client/index.js'
import { type ApiObject, formatTime } from '../../../kubernetes/object/index.js'
import type { Flow } from '../../../runtime/actor/index.js'
import { describeObjectKey, type ObjectAction, restartableKinds, scalableKinds } from '../actions/index.js'
import { send } from './api-servers.js'
import {
  type ActionResult,
  applyText,
  discoverResource,
  formatKindAndName,
  type ObjectRef,
  removeObject
} from './apply.js'
import { builtInSchemaNameOf } from './edit.js'

interface Workload extends ApiObject {
  readonly spec?: {
    readonly paused?: boolean
    readonly template?: { readonly metadata?: { readonly annotations?: Readonly<Record<string, string>> } }
  }
}

/** Before it names an unknown field, the API server quotes the whole patch. */
const quotedPatchPattern = /^.*: strict decoding error: /s

const restartedAt = 'kubectl.kubernetes.io/restartedAt'

export const restartPatch = (time: string): object => ({
  spec: { template: { metadata: { annotations: { [restartedAt]: time } } } }
})

const failure = (text: string): ActionResult => ({ ok: false, text })

/** `object` is the object that the action's key refers to, and `clusterMs` is the cluster's current time. */
export function* performObjectAction(
  api: ApiClient,
  action: ObjectAction,
  object: ObjectRef | undefined,
  clusterMs: number
): Flow<ActionResult> {
  if (action.action === 'apply') return yield* applyText(api, action.text)
  if (object === undefined) return failure(`${describeObjectKey(action.key)} does not exist.`)
  if (action.action === 'edit') return yield* edit(api, object, action.patch)
  if (action.action === 'scale') return yield* scale(api, object, action.replicas)
  return yield* action.action === 'remove' ? removeObject(api, object) : restart(api, object, formatTime(clusterMs))
}

/** Sends the patch as `kubectl edit` does, so the API server rejects a field that it does not know. */
function* edit(api: ApiClient, object: ObjectRef, patch: object): Flow<ActionResult> {
  const name = formatKindAndName(object)
  const resource = yield* discoverResource(api, object)
  if (typeof resource === 'string') return failure(resource)
  const before = yield* send(api, options => api.get(resource, object.metadata, options))
  if (!before.ok) return failure(`${name}: ${before.error.message}.`)
  const type = builtInSchemaNameOf(object) === undefined ? 'merge' : 'strategic'
  const after = yield* send(api, options =>
    api.patch(resource, object.metadata, patch, { ...options, type, fieldValidation: 'Strict' })
  )
  if (!after.ok) return failure(`${name}: ${after.error.message.replace(quotedPatchPattern, '')}.`)
  return after.value.metadata.resourceVersion === before.value.metadata.resourceVersion
    ? failure(`${name} was not changed: it has these values already, or the API server sets these fields itself.`)
    : { ok: true, text: `${name} was edited.` }
}

/** Sends a merge patch to the scale subresource, as `kubectl scale` does, so admission sees a Scale object. */
function* scale(api: ApiClient, object: ObjectRef, replicas: number): Flow<ActionResult> {
  const name = formatKindAndName(object)
  if (!scalableKinds.includes(object.kind))
    return failure(`${name} cannot be scaled here. Supported kinds: ${scalableKinds.join(', ')}.`)
  const resource = yield* discoverResource(api, object)
  if (typeof resource === 'string') return failure(resource)
  const response = yield* send(api, options =>
    api.patch(resource, object.metadata, { spec: { replicas } }, { ...options, subresource: 'scale' })
  )
  return response.ok
    ? { ok: true, text: `${name} was scaled to ${replicas}.` }
    : failure(`${name}: ${response.error.message}.`)
}

/**
 * Annotates the pod template with the time, as `kubectl rollout restart` does. The workload's update strategy then
 * replaces the pods.
 */
function* restart(api: ApiClient, object: ObjectRef, time: string): Flow<ActionResult> {
  const name = formatKindAndName(object)
  if (!restartableKinds.includes(object.kind))
    return failure(`${name} cannot be restarted. Supported kinds: ${restartableKinds.join(', ')}.`)
  const resource = yield* discoverResource(api, object)
  if (typeof resource === 'string') return failure(resource)
  const current = yield* send(api, options => api.get(resource, object.metadata, options))
  if (!current.ok) return failure(`${name}: ${current.error.message}.`)
  const { paused, template } = (current.value as Workload).spec ?? {}
  if (paused === true) return failure(`${name} is paused and cannot be restarted: resume its rollout first.`)
  if (template?.metadata?.annotations?.[restartedAt] === time)
    return failure(`${name} was restarted less than a second ago. Wait and try again.`)
  const response = yield* send(api, options =>
    api.patch(resource, object.metadata, restartPatch(time), { ...options, type: 'strategic' })
  )
  return response.ok ? { ok: true, text: `${name} was restarted.` } : failure(`${name}: ${response.error.message}.`)
}
