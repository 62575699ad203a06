// A minimal fake API server. It stores objects by path, and supports patches, watches with field selectors and graceful
// deletion of pods. It validates nothing, and keeps a history of all writes.

import type { ApiProtocol, ApiRequest, ApiResponse } from '../../../../lib/kubernetes/client/index.js'
import {
  type ApiObject,
  applyMergePatch,
  applyStrategicMergePatch,
  formatTime,
  type Json,
  type Schema,
  type Schemas
} from '../../../../lib/kubernetes/object/index.js'
import type { Actor, Sink } from '../../../../lib/runtime/actor/index.js'

export interface FakeApiProtocol extends ApiProtocol {
  objects(query: { readonly prefix: string }): readonly ApiObject[]
}

interface Watcher {
  readonly sink: Sink<Uint8Array>
  readonly collection: string
  readonly filter: FieldFilter
}

/** The values that a field selector requires. */
interface FieldFilter {
  readonly node?: string | undefined
  readonly name?: string | undefined
}

interface FakeApiState {
  readonly objects: Map<string, ApiObject>
  readonly watchers: Watcher[]
  readonly history: {
    readonly revision: number
    readonly at: string
    readonly object: ApiObject
    readonly line: Uint8Array
  }[]
  revision: number
}

const encoder = new TextEncoder()
const decoder = new TextDecoder()

// The minimal schema that a strategic merge needs for the status of pods and nodes.
const byKey = (patchMergeKey: string): Schema => ({
  type: 'array',
  items: { type: 'object' },
  patchStrategy: ['merge'],
  patchMergeKey
})
const schema: Schema = {
  type: 'object',
  properties: {
    status: { type: 'object', properties: { conditions: byKey('type'), podIPs: byKey('ip'), hostIPs: byKey('ip') } }
  }
}
const schemas: Schemas = { get: () => schema }

export const fakeApi: Actor<FakeApiProtocol, { readonly objects: readonly ApiObject[] } | undefined, FakeApiState> = {
  name: 'apiserver',
  mailboxMax: 1 << 20,
  init: () => ({ objects: new Map(), watchers: [], history: [], revision: 100 }),
  on: {
    request(ctx, state, request) {
      return handle(state, request, ctx.clusterMs)
    },
    watch(ctx, state, { path }) {
      const [collection = '', query = ''] = path.split('?', 2)
      const watcher = { sink: ctx.stream(), collection, filter: filterOf(query) }
      state.watchers.push(watcher)
      const from = Number(/resourceVersion=(\d+)/.exec(query)?.[1] ?? 0)
      for (const { revision, at: objectPath, object, line } of state.history) {
        if (revision > from && isInCollection(objectPath, collection) && matches(object, watcher.filter))
          watcher.sink.push(line)
      }
      return watcher.sink
    },
    objects: (_ctx, state, { prefix }) =>
      [...state.objects].filter(([path]) => path.startsWith(prefix)).map(([, object]) => object)
  }
}

const filterOf = (query: string): FieldFilter => ({
  node: /spec\.nodeName(?:=|%3D)([^&]*)/.exec(query)?.[1],
  name: /metadata\.name(?:=|%3D)([^&]*)/.exec(query)?.[1]
})

const response = (status: number, body: unknown): ApiResponse => ({
  status,
  body: encoder.encode(JSON.stringify(body))
})

const failure = (code: number, reason: string, message: string): ApiResponse =>
  response(code, { kind: 'Status', apiVersion: 'v1', metadata: {}, status: 'Failure', reason, code, message })

function handle(state: FakeApiState, request: ApiRequest, nowMs: number): ApiResponse {
  const [path = '', query = ''] = request.path.split('?', 2)
  const body: Json = request.body === undefined ? null : JSON.parse(decoder.decode(request.body))
  switch (request.method) {
    case 'GET':
      return read(state, path, query)
    case 'POST': {
      if (path.endsWith('/token')) return response(201, { status: { token: `made at ${Math.floor(nowMs / 1000)}` } })
      const object = body as unknown as ApiObject
      const objectPath = `${path}/${object.metadata.name}`
      if (state.objects.has(objectPath)) return failure(409, 'AlreadyExists', `${objectPath} already exists`)
      const uid = object.metadata.uid ?? `uid-${object.metadata.name}-${state.revision}`
      return response(
        201,
        put(
          state,
          objectPath,
          { ...object, metadata: { ...object.metadata, uid, creationTimestamp: formatTime(nowMs) } },
          'ADDED'
        )
      )
    }
    case 'PUT': // A PUT can be treated as a patch, because kubelets never use it to remove a field.
    case 'PATCH':
      return patch(state, path.replace(/\/status$/, ''), body, request.contentType ?? '')
    case 'DELETE':
      return remove(state, path, body as { gracePeriodSeconds?: number; preconditions?: { uid?: string } }, nowMs)
    default:
      return failure(405, 'MethodNotAllowed', request.method)
  }
}

function read(state: FakeApiState, path: string, query: string): ApiResponse {
  const object = state.objects.get(path)
  if (object !== undefined) return response(200, object)
  const last = path.slice(path.lastIndexOf('/') + 1)
  if (!/^(pods|services|nodes|events|configmaps|secrets)$/.test(last))
    return failure(404, 'NotFound', `${path} not found`)
  const filter = filterOf(query)
  const items = [...state.objects]
    .filter(([objectPath, candidate]) => isInCollection(objectPath, path) && matches(candidate, filter))
    .map(([, candidate]) => candidate)
  return response(200, { kind: 'List', apiVersion: 'v1', metadata: { resourceVersion: String(state.revision) }, items })
}

// The collection `/api/v1/pods` includes the pods of all namespaces.
function isInCollection(objectPath: string, collection: string): boolean {
  const parent = objectPath.slice(0, objectPath.lastIndexOf('/'))
  return parent === collection || parent.replace(/\/namespaces\/[^/]+/, '') === collection
}

const matches = (object: ApiObject, { node, name }: FieldFilter): boolean =>
  (node === undefined || (object as { spec?: { nodeName?: string } }).spec?.nodeName === node) &&
  (name === undefined || object.metadata.name === name)

function put(state: FakeApiState, objectPath: string, object: ApiObject, type: string): ApiObject {
  const stored = { ...object, metadata: { ...object.metadata, resourceVersion: String(++state.revision) } }
  if (type === 'DELETED') state.objects.delete(objectPath)
  else state.objects.set(objectPath, stored)
  const line = encoder.encode(`${JSON.stringify({ type, object: stored })}\n`)
  state.history.push({ revision: state.revision, at: objectPath, object: stored, line })
  for (const { sink, collection, filter } of state.watchers)
    if (isInCollection(objectPath, collection) && matches(stored, filter)) sink.push(line)
  return stored
}

function patch(state: FakeApiState, objectPath: string, body: Json, contentType: string): ApiResponse {
  const old = state.objects.get(objectPath)
  if (old === undefined) return failure(404, 'NotFound', `${objectPath} not found`)
  const uid = (body as { metadata?: { uid?: string } }).metadata?.uid
  if (uid !== undefined && uid !== old.metadata.uid)
    return failure(409, 'Conflict', 'the uid in the precondition does not match')
  const target = old as unknown as Json
  const result = contentType.includes('strategic')
    ? applyStrategicMergePatch(target, body, 'any', schemas)
    : applyMergePatch(target, body)
  if (!result.ok) return failure(400, 'BadRequest', result.error.message)
  return response(200, put(state, objectPath, result.value as unknown as ApiObject, 'MODIFIED'))
}

function remove(
  state: FakeApiState,
  objectPath: string,
  options: { gracePeriodSeconds?: number; preconditions?: { uid?: string } } | null,
  nowMs: number
): ApiResponse {
  const old = state.objects.get(objectPath)
  if (old === undefined) return failure(404, 'NotFound', `${objectPath} not found`)
  const uid = options?.preconditions?.uid
  if (uid !== undefined && uid !== old.metadata.uid)
    return failure(409, 'Conflict', 'the uid in the precondition does not match')
  const seconds = options?.gracePeriodSeconds ?? 30
  if (seconds === 0 || old.kind !== 'Pod') {
    return response(
      200,
      put(state, objectPath, { ...old, metadata: { ...old.metadata, deletionGracePeriodSeconds: 0 } }, 'DELETED')
    )
  }
  const deletionTimestamp = formatTime(nowMs + seconds * 1000)
  const metadata = { ...old.metadata, deletionTimestamp, deletionGracePeriodSeconds: seconds }
  return response(200, put(state, objectPath, { ...old, metadata }, 'MODIFIED'))
}
