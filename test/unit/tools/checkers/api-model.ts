// A simple model of an API server, with at most one planted bug. The real workloads' users and watchers call it. A
// request that is not lost takes effect at one moment between its start and end.

import { type ApiResult, type Resource, resources, statusError } from '../../../../lib/kubernetes/client/index.js'
import { type ApiObject, applyMergePatch, cloneJson, type Json } from '../../../../lib/kubernetes/object/index.js'
import { Heap, integerBelow, type Random, seededRandom } from '../../../../lib/runtime/std/index.js'
import {
  type ApiGuarantee,
  ApiRecorder,
  type ApiViolation,
  apiGuarantees,
  checkApi
} from '../../../../lib/tools/checkers/index.js'
import { UserScript, WatchScript } from '../../../../lib/tools/sim-command/workloads/index.js'

/** Maps each planted bug to the guarantee that it violates. */
export const apiBugs = {
  'stale reads': apiGuarantees.consistent,
  'updates unconditionally': apiGuarantees.optimistic,
  'conflicts for nothing': apiGuarantees.conflictOnlyIfChanged,
  'applies what it refuses': apiGuarantees.noInvention,
  'pages of now': apiGuarantees.chunks,
  'lists without the last': apiGuarantees.snapshot,
  'forgets an event': apiGuarantees.watchReliable,
  'tells an event twice': apiGuarantees.watchUnique,
  'bookmarks ahead': apiGuarantees.bookmark,
  'modified instead of added': apiGuarantees.watchTypes,
  'creates over': apiGuarantees.createOnce
} as const satisfies Readonly<Record<string, ApiGuarantee>>
export type ApiBug = keyof typeof apiBugs

interface Change {
  readonly revision: number
  readonly path: string
  readonly object: ApiObject
  readonly before: ApiObject | undefined
  readonly deleted: boolean
}

const namespace = 'default'
const users = 3
const stepsPerUser = 60
const bugProbability = 0.2

class ModelServer {
  readonly changes: Change[] = []
  readonly #bug: ApiBug | undefined
  readonly #random: Random
  #uids = 0
  #tokens = new Map<string, { revision: number; after: string }>()

  constructor(bug: ApiBug | undefined, random: Random) {
    this.#bug = bug
    this.#random = random
  }

  get revision(): number {
    return this.changes.at(-1)?.revision ?? 1
  }

  triggers(bug: ApiBug): boolean {
    return this.#bug === bug && this.#random() < bugProbability
  }

  /** Returns the objects at a revision, keyed by path. */
  state(revision: number): Map<string, ApiObject> {
    const objects = new Map<string, ApiObject>()
    for (const change of this.changes) {
      if (change.revision > revision) break
      if (change.deleted) objects.delete(change.path)
      else objects.set(change.path, change.object)
    }
    return objects
  }

  handle(method: string, url: string, body: any): ApiResult<unknown> {
    const [path = '', text = ''] = url.split('?')
    const query = new Map(text.split('&').map(pair => pair.split('=').map(decodeURIComponent) as [string, string]))
    const now = this.state(this.revision)
    const existing = now.get(path)
    if (method === 'GET' && path.endsWith('s')) return this.#list(path, query)
    if (method === 'GET') {
      const isStale = query.get('resourceVersion') === '0' || this.triggers('stale reads')
      const result = isStale ? this.state(this.#staleRevision()).get(path) : existing
      return result === undefined ? rejected(404, 'NotFound') : { ok: true, value: result }
    }
    if (method === 'POST') {
      const at = `${path}/${body.metadata.name}`
      if (now.has(at) && !this.triggers('creates over')) return rejected(409, 'AlreadyExists')
      return this.#write(at, {
        ...body,
        metadata: { ...body.metadata, uid: `uid-${++this.#uids}`, creationTimestamp: 'then' }
      })
    }
    if (existing === undefined) return rejected(404, 'NotFound')
    const { uid, resourceVersion } = method === 'DELETE' ? body.preconditions : method === 'PUT' ? body.metadata : {}
    const conflicts =
      (uid !== undefined && uid !== existing.metadata.uid) ||
      (resourceVersion !== undefined && resourceVersion !== existing.metadata.resourceVersion)
    const unconditional = conflicts && uid === existing.metadata.uid && this.triggers('updates unconditionally')
    if (conflicts && !unconditional) {
      if (method === 'PUT' && this.triggers('applies what it refuses')) this.#write(path, this.#merged(existing, body))
      return rejected(409, 'Conflict')
    }
    if (this.triggers('conflicts for nothing')) return rejected(409, 'Conflict')
    if (method === 'DELETE') return this.#delete(path, existing)
    return this.#write(path, this.#merged(existing, body))
  }

  #merged(existing: ApiObject, body: object): ApiObject {
    const merged = applyMergePatch(cloneJson(existing) as unknown as Json, body as Json)
    if (!merged.ok) throw merged.error
    return merged.value as unknown as ApiObject
  }

  #write(path: string, object: ApiObject): ApiResult<unknown> {
    const revision = this.revision + 1
    const stored = { ...object, metadata: { ...object.metadata, resourceVersion: String(revision) } }
    this.changes.push({ revision, path, object: stored, before: this.state(revision).get(path), deleted: false })
    return { ok: true, value: stored }
  }

  #delete(path: string, existing: ApiObject): ApiResult<unknown> {
    const revision = this.revision + 1
    const last = { ...existing, metadata: { ...existing.metadata, resourceVersion: String(revision) } }
    this.changes.push({ revision, path, object: last, before: existing, deleted: true })
    return { ok: true, value: { kind: 'Status', details: { uid: existing.metadata.uid } } }
  }

  #list(path: string, query: ReadonlyMap<string, string>): ApiResult<unknown> {
    const token = this.#tokens.get(query.get('continue') ?? '')
    const version = query.get('resourceVersion') ?? ''
    const exact = query.get('resourceVersionMatch') === 'Exact'
    let revision =
      version === '0' || (token === undefined && this.triggers('stale reads')) ? this.#staleRevision() : this.revision
    if (token !== undefined && !this.triggers('pages of now')) revision = token.revision
    if (exact) revision = Number(version)
    let items = [...this.state(revision)]
      .filter(([at, object]) => at.startsWith(`${path}/`) && at > (token?.after ?? '') && isSelected(query, object))
      .sort(([a], [b]) => (a < b ? -1 : 1))
    if (this.triggers('lists without the last')) items = items.slice(0, -1)
    const limit = version === '0' ? 0 : Number(query.get('limit') ?? 0)
    const metadata: { resourceVersion: string; continue?: string } = { resourceVersion: String(revision) }
    if (limit > 0 && items.length > limit) {
      items = items.slice(0, limit)
      metadata.continue = `token-${this.#tokens.size}`
      this.#tokens.set(metadata.continue, { revision, after: items.at(-1)?.[0] ?? '' })
    }
    return { ok: true, value: { metadata, items: items.map(([, object]) => object) } }
  }

  #staleRevision(): number {
    return Math.max(1, this.revision - integerBelow(this.#random, 4))
  }
}

const rejected = (code: number, reason: string): ApiResult<never> => ({
  ok: false,
  error: statusError(code, { kind: 'Status', apiVersion: 'v1', metadata: {}, reason, code })
})

function isSelected(query: ReadonlyMap<string, string>, object: ApiObject | undefined): boolean {
  const [name = '', value = ''] = (query.get('labelSelector') ?? '').split('=')
  return object !== undefined && (name === '' || object.metadata.labels?.[name] === value)
}

/** Runs users and watchers against the model with seeded timing, and checks the resulting history. */
export function runModel(
  seed: number,
  bug: ApiBug | undefined,
  withStore: boolean
): { violations: readonly ApiViolation[]; exercised: { operations: number } } {
  const random = seededRandom(seed)
  const queue = new Heap<{ us: number; callback: () => void; heapIndex: number }>((a, b) => a.us < b.us)
  let nowUs = 0
  const schedule = (callback: () => void, us = 1 + integerBelow(random, 1000)): void =>
    queue.push({ us: nowUs + us, callback, heapIndex: -1 })
  const recorder = new ApiRecorder({ nowUs: () => nowUs, written: [`configmaps/${namespace}/`], lived: [] })
  const server = new ModelServer(bug, random)
  for (let at = 0; at < users; at++) {
    const options = { name: `user-${at}`, namespace, random, recorder, deploymentsMax: 1, replicasMax: 1 }
    runUser(new UserScript(options), server, random, schedule)
  }
  const selector = { 'chaos/tier': 'front' }
  const follow = (client: string, overrides: object): void => {
    const script = new WatchScript({
      client,
      resource: resources.configMaps as Resource,
      namespace,
      random,
      recorder,
      timeoutSecondsMax: 5,
      ...overrides
    })
    runWatcher(script, server, random, schedule)
  }
  follow('all', {})
  follow('front', { selector })
  for (let task = queue.pop(); task !== undefined; task = queue.pop()) {
    nowUs = task.us
    if (nowUs < 1_000_000) task.callback()
  }
  if (withStore) {
    const changes = server.changes.map(({ path, object, deleted, revision }) => {
      const resource = path.split('/').at(-2) ?? ''
      const state = deleted ? recorder.deletedState(resource, object) : recorder.stateOf(resource, object)
      return { key: state.key, revision, state: deleted ? undefined : state }
    })
    recorder.store = { resources: new Set(['configmaps', 'deployments', 'services']), changes }
  }
  return { violations: checkApi(recorder, false), exercised: { operations: recorder.operations.length } }
}

type Schedule = (callback: () => void, us?: number) => void

function runUser(script: UserScript, server: ModelServer, random: Random, schedule: Schedule): void {
  let remaining = stepsPerUser
  const next = (): void => {
    if (remaining-- === 0) return
    const call = script.next()
    schedule(() => {
      // Some requests are lost before they arrive, and some responses are lost on the way back.
      const roll = random()
      const response = roll < 0.03 ? undefined : server.handle(call.method, call.path, call.body)
      const error = { ...statusError(0, undefined), definite: false }
      schedule(() => {
        script.handleResponse(call, response === undefined || roll < 0.06 ? { ok: false, error } : response)
        schedule(next)
      })
    })
  }
  schedule(next)
}

function runWatcher(script: WatchScript, server: ModelServer, random: Random, schedule: Schedule): void {
  const next = (): void => {
    const { kind, path } = script.next()
    if (kind === 'list') {
      schedule(() => {
        const response = server.handle('GET', path, undefined)
        schedule(() => {
          script.handleList(response)
          schedule(next)
        })
      })
    } else stream(path)
  }
  const stream = (url: string): void => {
    const [path = '', text = ''] = url.split('?')
    const query = new Map(text.split('&').map(pair => pair.split('=').map(decodeURIComponent) as [string, string]))
    const emit = (type: string, object: object): boolean =>
      script.handleEvent(JSON.parse(JSON.stringify({ type, object })))
    let at = Number(query.get('resourceVersion') ?? 0)
    if (query.get('sendInitialEvents') === 'true') {
      at = server.revision
      for (const [key, object] of server.state(at))
        if (key.startsWith(`${path}/`) && isSelected(query, object)) emit('ADDED', object)
      emit('BOOKMARK', {
        metadata: { resourceVersion: String(at), annotations: { 'k8s.io/initial-events-end': 'true' } }
      })
    }
    const sendChanges = (): void => {
      for (const change of server.changes) {
        if (change.revision <= at || !change.path.startsWith(`${path}/`)) continue
        const matchesNow = !change.deleted && isSelected(query, change.object)
        const matchedBefore = isSelected(query, change.before)
        if ((!matchesNow && !matchedBefore) || server.triggers('forgets an event')) continue
        const type = matchesNow
          ? matchedBefore || server.triggers('modified instead of added')
            ? 'MODIFIED'
            : 'ADDED'
          : 'DELETED'
        emit(type, change.object)
        if (server.triggers('tells an event twice')) emit(type, change.object)
      }
      at = server.revision
      if (random() < 0.3)
        emit('BOOKMARK', { metadata: { resourceVersion: String(at + (server.triggers('bookmarks ahead') ? 1 : 0)) } })
      if (random() > 0.15) return schedule(sendChanges, integerBelow(random, 5000))
      script.handleWatchEnd(undefined)
      schedule(next)
    }
    schedule(sendChanges)
  }
  schedule(next)
}
