// A minimal fake API server for tests. Its objects and events are kept in an in-memory store that outlives the server
// actors, and several servers can share one store.
//
// It implements names, revisions, conflicts, generations, finalizers, graceful deletion of scheduled pods, propagation
// policies, and watches with compaction. It does no validation.

import type { ApiProtocol, ApiRequest, ApiResponse, Resource } from '../../../../lib/kubernetes/client/index.js'
import { resources } from '../../../../lib/kubernetes/client/index.js'
import { type ApiObject, formatTime, type Json, semanticEqual } from '../../../../lib/kubernetes/object/index.js'
import type { Actor, HandlerContext, HandlerReturn, Ref, Sink, Stream } from '../../../../lib/runtime/actor/index.js'
import { reject } from '../../../../lib/runtime/actor/index.js'

export interface FakeApiProtocol extends ApiProtocol {
  changed(): void
}

export interface FakeStoreEvent {
  readonly revision: number
  readonly type: 'ADDED' | 'MODIFIED' | 'DELETED'
  readonly collection: string // The group and resource, such as `apps/deployments`.
  readonly text: string
  readonly deltaText?: string
  readonly object: ApiObject
}

type StoredObject = ApiObject & { spec?: Json; status?: Json }

const encoder = new TextEncoder()
const decoder = new TextDecoder()
export const encodeJson = (value: unknown): Uint8Array => encoder.encode(JSON.stringify(value))

interface Route {
  readonly resource: Resource
  readonly collection: string
  readonly namespace: string | undefined
  readonly name: string | undefined
  readonly subresource: string | undefined
  readonly query: URLSearchParams
}

export class FakeStore {
  readonly apiservers: Ref<FakeApiProtocol>[] = []
  readonly served: Resource[]
  readonly events: FakeStoreEvent[] = []
  readonly objects = new Map<string, StoredObject>() // The keys have the form `apps/deployments/ns/name`.
  revision = 100
  compacted = 0 // A watch from before this revision fails with 410 Expired.
  requests: string[] = []
  /** Delays the watch events of one collection by `ms` milliseconds. */
  lag: { readonly collection: string; readonly ms: number } | undefined
  /**
   * A hook that is called for each request except watches. If it returns a response, the server sends that instead of
   * handling the request.
   */
  intercept: ((request: ApiRequest) => ApiResponse | undefined) | undefined
  #uidLast = 0

  constructor(served: readonly Resource[] = Object.values(resources)) {
    this.served = [...served]
  }

  all<T extends ApiObject = ApiObject>(resource: Resource<T>): T[] {
    const prefix = `${resource.group}/${resource.plural}/`
    return [...this.objects].filter(([key]) => key.startsWith(prefix)).map(([, object]) => object as unknown as T)
  }

  /** Compacts up to the current revision, so that clients that watch from an older one have to list again. */
  compact(): void {
    this.compacted = this.revision
  }

  route(path: string): Route | undefined {
    const [pathname = '', query = ''] = path.split('?')
    const segments = pathname.split('/').slice(1).map(decodeURIComponent)
    const group = segments[0] === 'api' ? '' : (segments[1] ?? '')
    let rest = segments.slice(segments[0] === 'api' ? 2 : 3)
    let namespace: string | undefined
    if (rest[0] === 'namespaces' && rest.length > 2 && rest[2] !== 'finalize' && rest[2] !== 'status') {
      namespace = rest[1]
      rest = rest.slice(2)
    }
    const [plural, name, subresource] = rest
    const version = segments[group === '' ? 1 : 2]
    const resource = this.served.find(
      candidate => candidate.group === group && candidate.version === version && candidate.plural === plural
    )
    if (resource === undefined) return undefined
    return {
      resource,
      collection: `${group}/${plural}`,
      namespace,
      name,
      subresource,
      query: new URLSearchParams(query)
    }
  }

  write(key: string, object: StoredObject | undefined, last: StoredObject | undefined): StoredObject {
    const revision = ++this.revision
    const collection = key.split('/').slice(0, 2).join('/')
    const type = object === undefined ? 'DELETED' : last === undefined ? 'ADDED' : 'MODIFIED'
    const written = structuredClone((object ?? last) as StoredObject)
    written.metadata.resourceVersion = String(revision)
    if (object === undefined) this.objects.delete(key)
    else this.objects.set(key, written)
    this.events.push({
      revision,
      type,
      collection,
      object: written,
      text: `${JSON.stringify({ type, object: written })}\n`
    })
    return structuredClone(written)
  }

  uid(): string {
    return `uid-${++this.#uidLast}`
  }
}

interface Watcher {
  readonly sink: Sink<Uint8Array>
  readonly acceptsDeltas: boolean
  readonly route: Route
  next: number // The index of the next event to send.
}

interface ServerState {
  readonly history: FakeStore
  readonly watchers: Set<Watcher>
}

type Ctx = { readonly clusterMs: number }

export const errorResponse = (code: number, reason: string, message: string, details?: object): ApiResponse => ({
  status: code,
  body: encodeJson({
    kind: 'Status',
    apiVersion: 'v1',
    metadata: {},
    status: 'Failure',
    code,
    reason,
    message,
    details
  })
})
const jsonResponse = (value: unknown, code = 200): ApiResponse => ({ status: code, body: encodeJson(value) })

export function fakeApiserver(history: FakeStore): Actor<FakeApiProtocol, void, ServerState, 'pump'> {
  return {
    name: 'apiserver',
    init: ctx => {
      if (!history.apiservers.includes(ctx.self)) history.apiservers.push(ctx.self)
      return { history, watchers: new Set() }
    },
    on: {
      request(ctx, state, request) {
        const before = history.revision
        history.requests.push(`${request.method} ${request.path}`)
        const response = history.intercept?.(request) ?? serve(ctx, history, request)
        if (history.revision !== before) {
          deliverEvents(state)
          if (history.lag !== undefined) ctx.timer('pump', 'monotonic', history.lag.ms)
          for (const other of history.apiservers) if (other !== ctx.self) ctx.tell(other, 'changed')
        }
        return response
      },
      watch: (ctx, state, request) => watch(ctx, state, request),
      changed: (_, state) => deliverEvents(state)
    },
    timers: { pump: (_, state) => deliverEvents(state, true) },
    sink(_, state, sink, event) {
      if (event === 'credit') return deliverEvents(state)
      for (const watcher of state.watchers) if (watcher.sink === sink) state.watchers.delete(watcher)
    }
  }
}

function watch(
  ctx: HandlerContext<FakeApiProtocol, 'pump', Stream<Uint8Array>>,
  state: ServerState,
  request: ApiRequest
): HandlerReturn<Stream<Uint8Array>> {
  const { history, watchers } = state
  history.requests.push(`WATCH ${request.path}`)
  const route = history.route(request.path)
  if (route === undefined) return reject('NotFound', 'no such resource')
  const from = Number(route.query.get('resourceVersion') ?? 0)
  const sink = ctx.stream()
  if (from < history.compacted) {
    sink.push(
      encodeJson({
        type: 'ERROR',
        object: { kind: 'Status', code: 410, reason: 'Expired', message: 'too old resource version' }
      })
    )
    sink.end()
    return sink
  }
  const next = history.events.findIndex(({ revision }) => revision > from)
  watchers.add({
    sink,
    route,
    acceptsDeltas: request.light === true,
    next: next < 0 ? history.events.length : next
  })
  deliverEvents(state)
  return sink
}

function deliverEvents({ history, watchers }: ServerState, includeLagging = false): void {
  for (const watcher of watchers) {
    if (!includeLagging && history.lag?.collection === watcher.route.collection) continue
    for (; watcher.next < history.events.length; watcher.next++) {
      const event = history.events[watcher.next] as FakeStoreEvent
      if (!matchesRoute(watcher.route, event.collection, event.object)) continue
      const text = watcher.acceptsDeltas ? (event.deltaText ?? event.text) : event.text
      if (!watcher.sink.push(encoder.encode(text))) break
    }
  }
}

function matchesRoute(
  { collection, namespace, query }: Route,
  objectCollection: string,
  { metadata }: ApiObject
): boolean {
  if (objectCollection !== collection || (namespace !== undefined && metadata.namespace !== namespace)) return false
  const field = query.get('fieldSelector')
  return field === null || field === `metadata.name=${metadata.name}`
}

function serve(ctx: Ctx, history: FakeStore, request: ApiRequest): ApiResponse {
  if (request.path.startsWith('/livez')) return jsonResponse('ok')
  const route = history.route(request.path)
  if (route === undefined) return discovery(history, request.path)
  const { method } = request
  const body = request.body === undefined ? undefined : (JSON.parse(decoder.decode(request.body)) as StoredObject)
  const namespace = route.namespace ?? (route.resource.namespaced ? body?.metadata?.namespace : undefined)
  const key = `${route.collection}/${namespace === undefined ? '' : `${namespace}/`}${route.name ?? ''}`
  if (method === 'POST' && route.subresource === undefined)
    return create(ctx, history, route, namespace, body as StoredObject)
  if (route.name === undefined) {
    if (method === 'GET') return list(history, route)
    for (const [objectKey, object] of [...history.objects]) {
      if (matchesRoute(route, objectKey.split('/').slice(0, 2).join('/'), object))
        remove(ctx, history, objectKey, object, body as object)
    }
    return jsonResponse({ kind: 'Status', status: 'Success' })
  }
  const old = history.objects.get(key)
  if (old === undefined)
    return errorResponse(404, 'NotFound', `${route.resource.plural} "${route.name}" not found`, {
      kind: route.resource.plural,
      name: route.name
    })
  switch (method) {
    case 'GET':
      return jsonResponse(old)
    case 'DELETE':
      return remove(ctx, history, key, old, body as object)
    case 'PUT':
      return update(history, key, old, body as StoredObject, route.subresource)
    case 'PATCH':
      return update(
        history,
        key,
        old,
        applyPatch(
          old as unknown as Json,
          body as unknown as Json,
          request.contentType ?? ''
        ) as unknown as StoredObject,
        route.subresource
      )
    default:
      return bind(history, key, old, body as unknown as { target: { name: string } })
  }
}

function discovery(history: FakeStore, path: string): ApiResponse {
  const verbs = ['create', 'delete', 'deletecollection', 'get', 'list', 'patch', 'update', 'watch']
  const groups = [...new Set(history.served.map(({ group }) => group))].filter(group => group !== '')
  if (path === '/apis') {
    const versionsOf = (name: string) =>
      history.served.filter(({ group }) => group === name).map(({ version }) => ({ version }))
    return jsonResponse({
      groups: groups.map(name => ({ name, preferredVersion: versionsOf(name)[0], versions: versionsOf(name) }))
    })
  }
  const [group, version] = path.startsWith('/api/') ? ['', path.split('/')[2]] : path.split('/').slice(2)
  const served = history.served.filter(
    candidate => candidate.group === group && candidate.version === version && candidate.plural !== 'bindings'
  )
  if (served.length === 0) return errorResponse(404, 'NotFound', 'the server could not find the requested resource')
  return jsonResponse({
    resources: served.map(({ plural, kind, namespaced }) => ({ name: plural, kind, namespaced, verbs }))
  })
}

function list(history: FakeStore, route: Route): ApiResponse {
  const isIncluded = (key: string, object: ApiObject) =>
    matchesRoute(route, key.split('/').slice(0, 2).join('/'), object)
  const items = [...history.objects].filter(([key, object]) => isIncluded(key, object))
  const limit = Number(route.query.get('limit') ?? 0)
  const start = Number(route.query.get('continue') ?? 0)
  const page = limit > 0 ? items.slice(start, start + limit) : items
  const hasMore = limit > 0 && start + limit < items.length
  const metadata = {
    resourceVersion: String(history.revision),
    ...(hasMore ? { continue: String(start + limit) } : {})
  }
  // Upstream also omits `apiVersion` and `kind` from the items of a list.
  const itemsWithoutKind = page.map(([, { apiVersion: _, kind: __, ...rest }]) => rest)
  return jsonResponse({ kind: `${route.resource.kind}List`, apiVersion: 'v1', metadata, items: itemsWithoutKind })
}

function create(
  ctx: Ctx,
  history: FakeStore,
  route: Route,
  namespace: string | undefined,
  object: StoredObject
): ApiResponse {
  const { collection } = route
  const name = object.metadata.name ?? `${object.metadata.generateName}${history.revision}`
  const namespaceObject = namespace === undefined ? undefined : history.objects.get(`/namespaces/${namespace}`)
  if (namespaceObject?.metadata.deletionTimestamp !== undefined) {
    return errorResponse(
      403,
      'Forbidden',
      `unable to create new content in namespace ${namespace} because it is being terminated`,
      {
        causes: [{ reason: 'NamespaceTerminating' }]
      }
    )
  }
  const key = `${collection}/${namespace === undefined ? '' : `${namespace}/`}${name}`
  if (history.objects.has(key))
    return errorResponse(409, 'AlreadyExists', `${route.resource.plural} "${name}" already exists`)
  const creationTimestamp = formatTime(ctx.clusterMs)
  const metadata = {
    ...object.metadata,
    name,
    ...(namespace === undefined ? {} : { namespace }),
    uid: history.uid(),
    creationTimestamp,
    generation: 1
  }
  return jsonResponse(history.write(key, { ...object, metadata }, undefined), 201)
}

function update(
  history: FakeStore,
  key: string,
  old: StoredObject,
  sent: StoredObject,
  subresource: string | undefined
): ApiResponse {
  const { resourceVersion, uid } = sent.metadata
  if (resourceVersion !== undefined && resourceVersion !== old.metadata.resourceVersion) {
    return errorResponse(409, 'Conflict', 'the object has been modified')
  }
  if (uid !== undefined && uid !== old.metadata.uid) return errorResponse(409, 'Conflict', 'uid mismatch')
  const isStatus = subresource === 'status'
  const next = structuredClone(
    isStatus ? { ...old, metadata: sent.metadata, status: sent.status } : { ...sent, status: old.status }
  ) as StoredObject
  if (next.status === undefined) delete next.status
  const { deletionTimestamp, creationTimestamp, generation, uid: existingUid } = old.metadata
  const changed = !isStatus && !semanticEqual(next.spec, old.spec)
  const preservedMetadata = omitUndefined({ uid: existingUid, creationTimestamp, deletionTimestamp }) as Partial<
    ApiObject['metadata']
  >
  next.metadata = { ...next.metadata, ...preservedMetadata, generation: (generation ?? 1) + Number(changed) }
  if (old.metadata.resourceVersion !== undefined) next.metadata.resourceVersion = old.metadata.resourceVersion
  if (semanticEqual(next, old)) return jsonResponse(old)
  const finalizers = [
    ...(next.metadata.finalizers ?? []),
    ...((next.spec as { finalizers?: string[] } | undefined)?.finalizers ?? [])
  ]
  if (
    deletionTimestamp !== undefined &&
    finalizers.length === 0 &&
    next.metadata.deletionGracePeriodSeconds === undefined
  ) {
    return jsonResponse(history.write(key, undefined, next))
  }
  return jsonResponse(history.write(key, next, old))
}

interface DeleteOptions {
  readonly propagationPolicy?: string
  readonly gracePeriodSeconds?: number
  readonly preconditions?: { readonly uid?: string; readonly resourceVersion?: string }
}

function remove(ctx: Ctx, history: FakeStore, key: string, old: StoredObject, deletion: DeleteOptions): ApiResponse {
  const { propagationPolicy, preconditions } = deletion
  if (preconditions?.uid !== undefined && preconditions.uid !== old.metadata.uid)
    return errorResponse(409, 'Conflict', 'uid mismatch')
  if (preconditions?.resourceVersion !== undefined && preconditions.resourceVersion !== old.metadata.resourceVersion) {
    return errorResponse(409, 'Conflict', 'the object has been modified')
  }
  const next = structuredClone(old)
  const finalizers = new Set(next.metadata.finalizers)
  if (propagationPolicy === 'Foreground') finalizers.add('foregroundDeletion')
  if (propagationPolicy === 'Orphan') finalizers.add('orphan')
  if (finalizers.size > 0) next.metadata.finalizers = [...finalizers]
  const spec = (next.spec ?? {}) as { nodeName?: string; finalizers?: string[] }
  const grace = key.startsWith('/pods/') && spec.nodeName !== undefined ? (deletion.gracePeriodSeconds ?? 30) : 0
  if (finalizers.size === 0 && grace === 0 && (spec.finalizers ?? []).length === 0) {
    history.write(key, undefined, old)
    return jsonResponse({ kind: 'Status', status: 'Success' })
  }
  if (old.metadata.deletionTimestamp === undefined)
    next.metadata.deletionTimestamp = formatTime(ctx.clusterMs + grace * 1000)
  if (grace > 0) next.metadata.deletionGracePeriodSeconds = grace
  else delete next.metadata.deletionGracePeriodSeconds
  return jsonResponse(semanticEqual(next, old) ? old : history.write(key, next, old))
}

function bind(history: FakeStore, key: string, old: StoredObject, binding: { target: { name: string } }): ApiResponse {
  const spec = { ...(old.spec as object), nodeName: binding.target.name }
  return jsonResponse(history.write(key, { ...old, spec } as StoredObject, old), 201)
}

const mergeKeys: Readonly<Record<string, string>> = { conditions: 'type', ownerReferences: 'uid' }

function applyPatch(target: Json, patch: Json, contentType: string): Json {
  if (typeof patch !== 'object' || patch === null || Array.isArray(patch)) return patch
  const next = { ...(typeof target === 'object' && !Array.isArray(target) ? target : {}) } as { [name: string]: Json }
  for (const [name, value] of Object.entries(patch)) {
    const [, list] = name.split('$deleteFromPrimitiveList/')
    if (list !== undefined) {
      next[list] = ((next[list] ?? []) as Json[]).filter(candidate => !(value as Json[]).includes(candidate))
      continue
    }
    const old = next[name]
    const key = contentType.includes('strategic') ? mergeKeys[name] : undefined
    if (value === null) delete next[name]
    else if (key !== undefined && Array.isArray(old) && Array.isArray(value)) next[name] = mergeList(old, value, key)
    else next[name] = applyPatch(old ?? null, value, contentType)
  }
  return next
}

function mergeList(old: Json[], patch: Json[], key: string): Json[] {
  let next = old as { [name: string]: Json }[]
  for (const item of patch as { [name: string]: Json }[]) {
    const index = next.findIndex(candidate => candidate[key] === item[key])
    if (item.$patch === 'delete') next = next.filter(candidate => candidate[key] !== item[key])
    else if (index >= 0)
      next = next.map((candidate, position) => (position === index ? { ...candidate, ...item } : candidate))
    else next = [...next, item]
  }
  return next
}

const omitUndefined = (record: Record<string, unknown>): object =>
  Object.fromEntries(Object.entries(record).filter(([, value]) => value !== undefined))
