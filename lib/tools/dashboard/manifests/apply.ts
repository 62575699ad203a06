// Applies YAML or JSON objects in order, like `kubectl apply --server-side --force-conflicts`, and deletes objects.
//
// If the text cannot be parsed, nothing is applied. The first object that the API rejects stops the rest, and the
// result lists what was applied.

import { type ApiClient, type ApiResult, isNotFound, type Resource } from '../../../kubernetes/client/index.js'
import type { ApiObject } from '../../../kubernetes/object/index.js'
import type { Flow } from '../../../runtime/actor/index.js'
import { firstNames } from '../../../runtime/std/index.js'
import {
  type ApplyMethod,
  fallbackAfter,
  ObjectLimit,
  parseManifests,
  requireName,
  withoutServerFields
} from '../../manifests/index.js'
import { send } from './api-servers.js'
import { adoptAppliedFields, applyManager } from './field-ownership.js'

/** The outcome of an action, with a message for the user. */
export interface ActionResult {
  readonly ok: boolean
  readonly text: string
}

export interface ObjectRef {
  readonly apiVersion: string
  readonly kind: string
  readonly metadata: { readonly name: string; readonly namespace?: string }
}

const objectsMax = 1000
const adoptAttemptsMax = 5
const namespaceDefault = 'default'

export function* applyText(api: ApiClient, text: string): Flow<ActionResult> {
  const objects = readObjects(text)
  if (typeof objects === 'string') return { ok: false, text: objects }
  const applied: string[] = []
  for (const object of objects) {
    const resource = yield* discoverResource(api, object)
    const response = typeof resource === 'string' ? resource : yield* applyAndAdopt(api, resource, object)
    const error = typeof response === 'string' ? response : response.ok ? undefined : response.error.message
    if (error !== undefined) {
      const appliedNote = applied.length === 0 ? '' : ` Before this error, ${formatApplied(applied)}.`
      return { ok: false, text: `${formatKindAndName(object)}: ${error}.${appliedNote}` }
    }
    applied.push(formatKindAndName(object))
  }
  return { ok: true, text: `${formatApplied(applied)}.` }
}

/** Another writer can change the object between two of the requests, and then all are repeated. */
function* applyAndAdopt(api: ApiClient, resource: Resource, object: ObjectRef): Flow<ApiResult<ApiObject>> {
  for (let attempt = 1; ; attempt++) {
    const applied = yield* applyObject(api, resource, object, 'apply')
    if (!applied.ok) return applied
    const { metadata } = applied.value
    const entries = adoptAppliedFields(metadata.managedFields ?? [])
    if (entries === undefined) return applied
    const patch = [
      { op: 'replace', path: '/metadata/managedFields', value: entries },
      { op: 'replace', path: '/metadata/resourceVersion', value: metadata.resourceVersion }
    ]
    const adopted = yield* send(api, options => api.patch(resource, metadata, patch, { ...options, type: 'json' }))
    if (adopted.ok) return yield* applyObject(api, resource, object, 'apply')
    if (adopted.error.code !== 409 || attempt === adoptAttemptsMax) return adopted
  }
}

function* applyObject(
  api: ApiClient,
  resource: Resource,
  object: ObjectRef,
  type: ApplyMethod
): Flow<ApiResult<ApiObject>> {
  const target = { name: object.metadata.name, namespace: object.metadata.namespace ?? namespaceDefault }
  const response = yield* send(api, options =>
    type === 'create'
      ? api.create(resource, { ...object, metadata: { ...object.metadata, ...target } }, options)
      : api.patch(resource, target, object, {
          ...options,
          type,
          ...(type === 'apply' && { force: true, fieldManager: applyManager })
        })
  )
  const fallback = response.ok ? undefined : fallbackAfter(type, response.error)
  return fallback === undefined ? response : yield* applyObject(api, resource, object, fallback)
}

/** Requests the deletion of the object and its dependents. The object may continue to exist for a while. */
export function* removeObject(api: ApiClient, object: ObjectRef): Flow<ActionResult> {
  const resource = yield* discoverResource(api, object)
  if (typeof resource === 'string') return { ok: false, text: resource }
  const response = yield* deleteOnce(api, resource, object)
  if (response.ok) return { ok: true, text: `${formatKindAndName(object)} was deleted.` }
  return {
    ok: false,
    text: isNotFound(response)
      ? `${formatKindAndName(object)} was already deleted.`
      : `${formatKindAndName(object)}: ${response.error.message}.`
  }
}

/** A deletion that may be repeated names the UID, or else it could hit the object's replacement. */
function* deleteOnce(api: ApiClient, resource: Resource, { metadata }: ObjectRef): Flow<ApiResult<unknown>> {
  const found = api.connection.hasBalancer
    ? yield* send(api, options => api.get(resource, metadata, options))
    : undefined
  if (found?.ok === false) return found
  const uid = found?.value.metadata.uid
  const deletion = { propagationPolicy: 'Background', ...(uid !== undefined && { preconditions: { uid } }) } as const
  return yield* send(api, options => api.delete(resource, metadata, deletion, options))
}

export const formatKindAndName = ({ kind, metadata }: ObjectRef): string => `${kind} ${metadata.name}`

function formatApplied(names: readonly string[]): string {
  const list = firstNames(names, names.length > 4 ? 3 : 4)
  return `${list} ${names.length === 1 ? 'was' : 'were'} applied`
}

// Parsing

/** Returns the objects from all documents and lists in the text, or an error message. */
export function readObjects(text: string): readonly ObjectRef[] | string {
  const limit = new ObjectLimit(objectsMax, `it has too many objects, and the limit is ${objectsMax}`)
  let objects: readonly unknown[]
  try {
    objects = limit
      .add(parseManifests(text, '', limit))
      .map(manifest => withoutServerFields(requireName(manifest)).object)
  } catch (error) {
    return `The text cannot be applied: ${(error as Error).message}.`
  }
  return objects.length === 0 ? 'The text contains no objects.' : (objects as readonly ObjectRef[])
}

// Discovery

export interface ApiResourceList {
  readonly resources: readonly { readonly name: string; readonly kind: string; readonly namespaced: boolean }[]
}

/** Looks up the kind through API discovery on every call, because kinds can be added and removed. */
export function* discoverResource(api: ApiClient, { apiVersion, kind }: ObjectRef): Flow<Resource | string> {
  const [version = '', group = ''] = apiVersion.split('/').reverse()
  const unknownKindMessage = `this cluster has no kind ${kind} in ${apiVersion}`
  const parts = [group, version].filter(part => part !== '').map(encodeURIComponent)
  const path = `${group === '' ? '/api' : '/apis'}/${parts.join('/')}`
  const discovery = yield* send(api, options => api.call<ApiResourceList>('GET', path, undefined, options))
  if (!discovery.ok) return isNotFound(discovery) ? unknownKindMessage : discovery.error.message
  const match = discovery.value.resources.find(
    ({ name, kind: resourceKind }) => resourceKind === kind && !name.includes('/')
  )
  return match === undefined
    ? unknownKindMessage
    : { group, version, kind, plural: match.name, namespaced: match.namespaced }
}
