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
  /** The size of that state, which each update sends and may have to read. */
  bytes: number
}

interface ObjectPage {
  readonly items: readonly ApiObject[]
  readonly metadata: { readonly continue?: string }
}

/** A flood without a name takes turns among this many objects. */
const objectsMax = 1_000
/** An update needs whole objects, so they are read in pages, and only up to this size. */
const objectBytesMax = 256 << 20
const wholeObjectsPerPage = 50
const lookUpTimeoutMs = 5_000
const decoder = new TextDecoder()

const parseBody = <T>({ body }: AttemptResult): T => JSON.parse(decoder.decode(body)) as T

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
  const isWhole = verb === 'update'
  const limit = isWhole ? wholeObjectsPerPage : objectsMax
  const query = { labelSelector: selector, fieldSelector: name && `metadata.name=${name}`, limit }
  const objects: Subject[] = []
  let totalBytes = 0
  let next: string | undefined
  do {
    const path = resourcePath(resource, { namespace }) + formatQuery({ ...query, continue: next })
    const result = yield* read(spec, { path, heads: !isWhole })
    // A flood on a named object can begin during an outage.
    if (!isSuccess(result))
      return name !== undefined && isRetryable(result) ? [{ name, bytes: 0 }] : describeFailure(result)
    const { items, metadata } = parseBody<ObjectPage>(result)
    objects.push(...items.map(object => (isWhole ? wholeSubjectOf(object) : namedSubjectOf(object))))
    totalBytes += result.body?.length ?? 0
    next = metadata.continue || undefined
  } while (next !== undefined && objects.length < objectsMax && totalBytes < objectBytesMax)
  if (objects.length > 0) return objects.slice(0, objectsMax)
  const missing = name === undefined ? `are no ${resource.plural}` : `is no ${resource.plural}/${name}`
  const selection = selector === undefined ? '' : ` with ${selector}`
  const place = namespace === undefined ? '' : ` in the namespace ${namespace}`
  return `there ${missing}${selection}${place} to ${verb}: create one first`
}

const namedSubjectOf = ({ metadata }: ApiObject): Subject => ({ name: metadata.name as string, bytes: 0 })

const wholeSubjectOf = (object: ApiObject): Subject => ({
  ...namedSubjectOf(object),
  latest: object,
  bytes: JSON.stringify(object).length
})

/** Keeps the known object if it is that version, because its update has been encoded. */
export function recordLatest(subject: Subject, result: AttemptResult): void {
  const object = parseBody<ApiObject>(result)
  if (object.metadata.resourceVersion !== subject.latest?.metadata.resourceVersion) subject.latest = object
  subject.bytes = result.body?.length ?? 0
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
