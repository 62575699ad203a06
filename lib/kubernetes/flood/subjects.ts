// Finds the resource and the objects to which a flood's requests go. These few reads are not part of the flood.

import type { Flow } from '../../runtime/actor/index.js'
import { type ApiRequest, formatQuery, groupResource, type Resource, resourcePath } from '../client/index.js'
import type { ApiObject } from '../object/index.js'
import { type AttemptResult, attempt, isRetryable, isSuccess } from './attempt.js'
import type { FloodSpec } from './protocol.js'

export interface Subjects {
  readonly resource: Resource
  /** Undefined stands for all namespaces. */
  readonly namespace: string | undefined
  /** The objects that are read or written in turn. They are whole only for an update. */
  readonly objects: readonly Subject[]
}

export interface Subject {
  readonly name: string
  /** The last state that an update has seen. */
  latest?: ApiObject | undefined
}

/** A flood without a name takes turns among this many objects. */
const objectsMax = 1_000
const lookUpTimeoutMs = 5_000
const decoder = new TextDecoder()

export const parseBody = <T>({ body }: AttemptResult): T => JSON.parse(decoder.decode(body)) as T

/** Returns the reason if the flood cannot start. */
export function* findSubjects(spec: FloodSpec): Flow<Subjects | string> {
  const resource = 'version' in spec.resource ? spec.resource : yield* discover(spec)
  if (typeof resource === 'string') return resource
  if (!resource.namespaced && spec.namespace !== undefined)
    return `${groupResource(resource)} are not namespaced: remove the namespace`
  if (spec.verb === 'list' || spec.verb === 'watch') return { resource, namespace: spec.namespace, objects: [] }
  const namespace = resource.namespaced ? (spec.namespace ?? 'default') : undefined
  const objects = spec.verb === 'create' ? [] : yield* findObjects(spec, resource, namespace)
  return typeof objects === 'string' ? objects : { resource, namespace, objects }
}

function* discover(spec: FloodSpec): Flow<Resource | string> {
  const { group, plural } = spec.resource
  const unknown = `the server has no resource ${plural}.${group}: \`kubectl api-resources\` lists them`
  const groupResult = yield* read(spec, { path: `/apis/${group}` })
  if (!isSuccess(groupResult)) return groupResult.code === 404 ? unknown : describeFailure(groupResult)
  const { version } = parseBody<{ preferredVersion: { version: string } }>(groupResult).preferredVersion
  const versionResult = yield* read(spec, { path: `/apis/${group}/${version}` })
  if (!isSuccess(versionResult)) return describeFailure(versionResult)
  const { resources } = parseBody<{ resources: { name: string; kind: string; namespaced: boolean }[] }>(versionResult)
  const found = resources.find(({ name }) => name === plural)
  return found === undefined ? unknown : { group, version, plural, kind: found.kind, namespaced: found.namespaced }
}

function* findObjects(spec: FloodSpec, resource: Resource, namespace: string | undefined): Flow<Subject[] | string> {
  const { name, selector, verb } = spec
  const query = { labelSelector: selector, fieldSelector: name && `metadata.name=${name}`, limit: objectsMax }
  const path = resourcePath(resource, { namespace }) + formatQuery(query)
  const result = yield* read(spec, { path, heads: verb !== 'update' })
  // A flood on a named object can begin during an outage.
  if (!isSuccess(result)) return name !== undefined && isRetryable(result) ? [{ name }] : describeFailure(result)
  const { items } = parseBody<{ items: ApiObject[] }>(result)
  if (items.length > 0)
    return items.map(object => ({
      name: object.metadata.name as string,
      latest: verb === 'update' ? object : undefined
    }))
  const missing = name === undefined ? `are no ${resource.plural}` : `is no ${resource.plural}/${name}`
  const selection = selector === undefined ? '' : ` with ${selector}`
  const place = namespace === undefined ? '' : ` in the namespace ${namespace}`
  return `there ${missing}${selection}${place} to ${verb}: create one first`
}

function* read({ apiservers }: FloodSpec, request: Omit<ApiRequest, 'method'>): Flow<AttemptResult> {
  let result: AttemptResult = { code: 0 }
  for (const apiserver of apiservers) {
    const timeoutMs = lookUpTimeoutMs / apiservers.length
    result = yield* attempt({ apiserver, request: { method: 'GET', ...request }, timeoutMs })
    if (!isRetryable(result)) break
  }
  return result
}

const describeFailure = ({ message }: AttemptResult): string => `the flood cannot look up its objects: ${message}`
