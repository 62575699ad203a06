// A minimal fake API server with objects by path, optimistic concurrency and watches. As in upstream, a pod can be
// bound only once.

import type { ApiProtocol, ApiRequest, ApiResponse } from '../../../../lib/kubernetes/client/index.js'
import { type ApiObject, applyMergePatch, type Condition, type Json } from '../../../../lib/kubernetes/object/index.js'
import type { Actor, Ref, Sink } from '../../../../lib/runtime/actor/index.js'

export interface FakeApiProtocol extends ApiProtocol {
  /** Lets a test store an object, or delete it if `object` is undefined. */
  put(change: { readonly path: string; readonly object: ApiObject | undefined }): void
  /** Makes the next `bindings` bindings respond with an error. If `made` is set, they take effect anyway. */
  fail(plan: { readonly bindings: number; readonly code: number; readonly made: boolean }): void
}
export type FakeApiRef = Ref<FakeApiProtocol>

interface Change {
  readonly revision: number
  readonly path: string
  readonly line: Uint8Array
}

/** The server's data, which outlives the actor so that tests can read it. */
export interface FakeStore {
  readonly objects: Map<string, any>
  readonly bindings: string[] // The bindings in order, in the form `default/p n1`.
  readonly changes: Change[]
}

interface Watcher {
  readonly sink: Sink<Uint8Array>
  readonly prefix: string
  next: number
}

interface State {
  readonly watchers: Set<Watcher>
  failing: { bindings: number; code: number; made: boolean }
}

const encoder = new TextEncoder()
const decoder = new TextDecoder()
const encode = (value: unknown): Uint8Array => encoder.encode(JSON.stringify(value))
const response = (body: unknown, status = 200): ApiResponse => ({ status, body: encode(body) })
const errorResponse = (code: number, reason: string, message: string): ApiResponse =>
  response({ kind: 'Status', apiVersion: 'v1', metadata: {}, status: 'Failure', code, reason, message }, code)

export const newStore = (): FakeStore => ({ objects: new Map(), bindings: [], changes: [] })
export const podsOf = (store: FakeStore): any[] =>
  [...store.objects].filter(([path]) => path.includes('/pods/')).map(([, object]) => object)
export const eventsOf = (store: FakeStore): any[] =>
  [...store.objects].filter(([path]) => path.includes('/events/')).map(([, object]) => object)

export function fakeApi(store: FakeStore): Actor<FakeApiProtocol, void, State> {
  return {
    name: 'apiserver',
    init: () => ({ watchers: new Set(), failing: { bindings: 0, code: 500, made: false } }),
    on: {
      request: (_ctx, state, request) => serve(store, state, request),
      watch(ctx, state, { path }) {
        const [prefix = '', query = ''] = path.split('?')
        const from = Number(new URLSearchParams(query).get('resourceVersion') ?? 0)
        const next = store.changes.findIndex(({ revision }) => revision > from)
        const sink = ctx.stream()
        state.watchers.add({ sink, prefix, next: next < 0 ? store.changes.length : next })
        pump(store, state)
        return sink
      },
      put: (_ctx, state, { path, object }) => write(store, state, path, object),
      fail(_ctx, state, plan) {
        state.failing = { ...plan }
      }
    },
    sink(_ctx, state, sink, event) {
      if (event === 'credit') return pump(store, state)
      for (const watcher of state.watchers) if (watcher.sink === sink) state.watchers.delete(watcher)
    }
  }
}

function write(store: FakeStore, state: State, path: string, object: any): any {
  const revision = store.changes.length + 1
  const old = store.objects.get(path)
  const next = structuredClone(object ?? old)
  if (next === undefined) return undefined
  next.metadata.resourceVersion = String(revision)
  next.metadata.uid ??= `uid-${revision}`
  if (object === undefined) store.objects.delete(path)
  else store.objects.set(path, next)
  const type = object === undefined ? 'DELETED' : old === undefined ? 'ADDED' : 'MODIFIED'
  store.changes.push({ revision, path, line: encoder.encode(`${JSON.stringify({ type, object: next })}\n`) })
  pump(store, state)
  return next
}

function pump(store: FakeStore, { watchers }: State): void {
  for (const watcher of watchers) {
    for (; watcher.next < store.changes.length; watcher.next++) {
      const { path, line } = store.changes[watcher.next] as Change
      if (isInCollection(path, watcher.prefix) && !watcher.sink.push(line)) break
    }
  }
}

/** The collection `/api/v1/pods` includes namespaced paths such as `/api/v1/namespaces/default/pods/p`. */
function isInCollection(path: string, collection: string): boolean {
  return path.startsWith(`${collection}/`) || path.replace(/\/namespaces\/[^/]+\//, '/').startsWith(`${collection}/`)
}

function serve(store: FakeStore, state: State, { method, path: full, body }: ApiRequest): ApiResponse {
  const path = full.split('?')[0] as string
  if (path.startsWith('/livez')) return response('ok')
  const sent = body === undefined ? undefined : JSON.parse(decoder.decode(body))
  if (path.endsWith('/binding')) return bind(store, state, path.slice(0, -'/binding'.length), sent)
  const target = path.replace(/\/status$/, '')
  const old = store.objects.get(target)
  switch (method) {
    case 'POST': {
      const created = `${path}/${sent.metadata.name}`
      if (store.objects.has(created)) return errorResponse(409, 'AlreadyExists', `${created} already exists`)
      return response(write(store, state, created, sent), 201)
    }
    case 'GET': {
      if (old !== undefined) return response(old)
      if (/\/(leases|pods|nodes)\/[^/]+$/.test(path)) return errorResponse(404, 'NotFound', `${path} not found`)
      const items = [...store.objects]
        .filter(([objectPath]) => isInCollection(objectPath, path))
        .map(([, object]) => object)
      return response({ metadata: { resourceVersion: String(store.changes.length) }, items })
    }
    case 'DELETE':
      return old === undefined
        ? errorResponse(404, 'NotFound', 'gone')
        : response(write(store, state, target, undefined))
    case 'PUT':
      if (old?.metadata.resourceVersion !== sent.metadata.resourceVersion)
        return errorResponse(409, 'Conflict', 'the object has been modified')
      return response(write(store, state, target, sent))
    case 'PATCH':
      return old === undefined
        ? errorResponse(404, 'NotFound', 'gone')
        : response(write(store, state, target, applyPatch(old, sent)))
  }
}

function bind(store: FakeStore, state: State, path: string, { target }: { target: { name: string } }): ApiResponse {
  const pod = store.objects.get(path)
  if (pod === undefined) return errorResponse(404, 'NotFound', 'gone')
  const { failing } = state
  const fails = failing.bindings > 0
  if (fails) failing.bindings--
  if (fails && !failing.made)
    return errorResponse(failing.code, failing.code === 500 ? 'InternalError' : 'Forbidden', 'no')
  const { name, namespace } = pod.metadata
  if ((pod.spec.nodeName ?? '') !== '') {
    return errorResponse(
      409,
      'Conflict',
      `Operation cannot be fulfilled on pods/binding "${name}": pod ${name} is already assigned to node "${pod.spec.nodeName}"`
    )
  }
  store.bindings.push(`${namespace}/${name} ${target.name}`)
  write(store, state, path, { ...pod, spec: { ...pod.spec, nodeName: target.name } })
  return fails
    ? errorResponse(failing.code, 'InternalError', 'lost')
    : response({ kind: 'Status', status: 'Success' }, 201)
}

function applyPatch(old: any, patch: any): any {
  const conditions: Condition[] = patch.status?.conditions ?? []
  const merged = applyMergePatch(old as Json, patch as Json) as any
  const result = 'value' in merged ? merged.value : merged
  if (conditions.length > 0) {
    const retained = (old.status?.conditions ?? []).filter((condition: Condition) =>
      conditions.every(({ type }) => type !== condition.type)
    )
    result.status.conditions = [...retained, ...conditions]
  }
  return result
}
