// Finds and reads the object of a store key through the API, in the version that kubectl would choose.

import { type ApiClient, type ApiResult, isNotFound } from '../../../kubernetes/client/index.js'
import type { ApiObject } from '../../../kubernetes/object/index.js'
import type { Flow } from '../../../runtime/actor/index.js'
import { describeObjectKey, parseObjectKey } from '../actions/index.js'
import { selectWorkingServer, send } from './api-servers.js'
import { type ApiResourceList, discoverResource, formatKindAndName, type ObjectRef } from './apply.js'

interface ApiGroup {
  /** The preferred version comes first. */
  readonly versions: readonly { readonly groupVersion: string }[]
}

const coreGroup: ApiResult<ApiGroup> = { ok: true, value: { versions: [{ groupVersion: 'v1' }] } }

/** Returns a reference, or an error message. It uses only discovery, so the object itself may not exist. */
export function* locateObject(api: ApiClient, key: string): Flow<ObjectRef | string> {
  const parsed = parseObjectKey(key)
  if (parsed === undefined) return `${key} is not the key of an object.`
  const { group, plural, namespace, name } = parsed
  const unknownKind = `${describeObjectKey(key)} does not exist, because this cluster has no such kind.`
  const found = group === '' ? coreGroup : yield* api.call<ApiGroup>('GET', `/apis/${encodeURIComponent(group)}`)
  if (!found.ok) return isNotFound(found) ? unknownKind : `${found.error.message}.`
  for (const { groupVersion } of found.value.versions) {
    const list = yield* api.call<ApiResourceList>('GET', `${group === '' ? '/api' : '/apis'}/${groupVersion}`)
    if (!list.ok) return `${list.error.message}.`
    const resource = list.value.resources.find(candidate => candidate.name === plural)
    const metadata = namespace === undefined ? { name } : { name, namespace }
    if (resource !== undefined) return { apiVersion: groupVersion, kind: resource.kind, metadata }
  }
  return unknownKind
}

/** Returns the object as `kubectl edit` shows it, without its managed fields, or an error message. */
export function* readObject(api: ApiClient, key: string): Flow<ApiObject | string> {
  const outage = yield* selectWorkingServer(api)
  if (outage !== undefined) return `${outage}.`
  const object = yield* locateObject(api, key)
  if (typeof object === 'string') return object
  const resource = yield* discoverResource(api, object)
  if (typeof resource === 'string') return resource
  const response = yield* send(api, options => api.get(resource, object.metadata, options))
  if (!response.ok) return `${formatKindAndName(object)}: ${response.error.message}.`
  const { managedFields: _, ...metadata } = response.value.metadata
  return { ...response.value, metadata }
}
