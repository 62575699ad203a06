// Performs an object action with the same requests that kubectl would make.

import type { ApiClient } from '../../kubernetes/client/index.js'
import { type ApiObject, formatTime } from '../../kubernetes/object/index.js'
import type { Flow } from '../../runtime/actor/index.js'
import { type ObjectAction, restartedKinds, scaledKinds } from '../actions/index.js'
import { type Answer, applyText, nameOf, type Reference, removeObject, resourceOf } from './apply.js'

interface Workload extends ApiObject {
  readonly spec?: {
    readonly paused?: boolean
    readonly template?: { readonly metadata?: { readonly annotations?: Readonly<Record<string, string>> } }
  }
}

const restartedAt = 'kubectl.kubernetes.io/restartedAt'
const refused = (text: string): Answer => ({ ok: false, text })

/** `object` is the object that the action's key refers to, and `clusterMs` is the cluster's current time. */
export function* changeObjects(api: ApiClient, action: ObjectAction, object: Reference | undefined, clusterMs: number): Flow<Answer> {
  if (action.action === 'apply') return yield* applyText(api, action.text)
  if (object === undefined) return refused(`${action.key} does not exist.`)
  if (action.action === 'scale') return yield* scale(api, object, action.replicas)
  return yield* action.action === 'remove' ? removeObject(api, object) : restart(api, object, formatTime(clusterMs))
}

/** Sends a merge patch to the scale subresource, as `kubectl scale` does, so admission sees a Scale object. */
function* scale(api: ApiClient, object: Reference, replicas: number): Flow<Answer> {
  const name = nameOf(object)
  if (!scaledKinds.includes(object.kind)) return refused(`${name} cannot be scaled here. Supported kinds: ${scaledKinds.join(', ')}.`)
  const resource = yield* resourceOf(api, object)
  if (typeof resource === 'string') return refused(resource)
  const answer = yield* api.patch(resource, object.metadata, { spec: { replicas } }, { subresource: 'scale' })
  return answer.ok ? { ok: true, text: `${name} was scaled to ${replicas}.` } : refused(`${name}: ${answer.error.message}.`)
}

/**
 * Annotates the pod template with the time, as `kubectl rollout restart` does. The workload's update strategy then
 * replaces the pods.
 */
function* restart(api: ApiClient, object: Reference, time: string): Flow<Answer> {
  const name = nameOf(object)
  if (!restartedKinds.includes(object.kind)) return refused(`${name} cannot be restarted. Supported kinds: ${restartedKinds.join(', ')}.`)
  const resource = yield* resourceOf(api, object)
  if (typeof resource === 'string') return refused(resource)
  const before = yield* api.get(resource, object.metadata)
  if (!before.ok) return refused(`${name}: ${before.error.message}.`)
  const { paused, template } = (before.value as Workload).spec ?? {}
  if (paused === true) return refused(`${name} is paused and cannot be restarted: resume its rollout first.`)
  if (template?.metadata?.annotations?.[restartedAt] === time)
    return refused(`${name} was restarted less than a second ago. Wait and try again.`)
  const patch = { spec: { template: { metadata: { annotations: { [restartedAt]: time } } } } }
  const answer = yield* api.patch(resource, object.metadata, patch, { type: 'strategic' })
  return answer.ok ? { ok: true, text: `${name} was restarted.` } : refused(`${name}: ${answer.error.message}.`)
}
