// Collects the store's changes to objects for the API checkers, and checks what a client saw against them.

import { names } from '../../kubernetes/names/index.js'
import type { ApiObject } from '../../kubernetes/object/index.js'
import { crc32c } from '../../runtime/std/index.js'
import { checkApi } from '../api/api.js'
import type { ApiViolation } from '../api/guarantee.js'
import type { ApiChange, ApiOperation, ApiOutcome, ApiState } from '../api/history.js'
import { ApiRecorder } from '../api/recorder.js'
import type { StoredChange } from './moment.js'

/** A summary of one API response that a client received. */
export interface Shown {
  /** The API group from the request path, which is '' for the core group. */
  readonly group: string
  readonly plural: string
  /** This is '' for a cluster-scoped resource or a list across all namespaces. */
  readonly namespace: string
  /** This is '' for a list. */
  readonly name: string
  readonly invokedUs: number
  readonly returnedUs: number
  /**
   * Whether this is a read, which must be at least as new as all earlier responses. A write's response only shows the
   * state that it produced.
   */
  readonly isRead: boolean
  /** The resourceVersion of a list. */
  readonly revision: number
  /** The objects returned. For a request for a single object, an empty array means that it was not found. */
  readonly objects: readonly { readonly namespace: string; readonly name: string; readonly revision: number }[]
}

const builtIn = new Set<string>(Object.values(names).map(({ group, plural }) => `${plural}.${group}`))
const pluralOf = new Map<string, string>(Object.values(names).map(({ storedUnder, plural }) => [`/registry/${storedUnder}`, plural]))
const encoder = new TextEncoder()
const changesMax = 200_000

export class StoredHistory {
  readonly #recorder = new ApiRecorder({ nowUs: () => 0, written: [], lived: [] })
  readonly #changes: ApiChange[] = []
  readonly #states = new Map<string, ApiState>() // The objects that currently exist, by store key.
  /** The revision at which recording started. Older objects are known only in their state at this revision. */
  #since = 0

  /** Records the objects that exist at the initial revision. */
  begin(changes: readonly StoredChange[], revision: number): void {
    this.#since = revision
    this.take(changes)
  }

  take(changes: readonly StoredChange[]): void {
    for (const { key, revision, object } of changes) {
      const before = this.#states.get(key)
      if (object === undefined) {
        this.#states.delete(key)
        if (before !== undefined) this.#changes.push({ key: before.key, revision, state: undefined })
        continue
      }
      const state = this.#stateOf(key, object, revision)
      this.#states.set(key, state)
      this.#changes.push({ key: state.key, revision, state })
    }
    // After trimming, an object's next version becomes its first known one.
    if (this.#changes.length > changesMax) this.#changes.splice(0, this.#changes.length - changesMax)
  }

  /** Checks the history. `shown` holds the responses that one client received, in request order. */
  violations(shown: readonly Shown[] = []): readonly ApiViolation[] {
    const resources = new Set(this.#changes.map(({ key }) => key.slice(0, key.indexOf('/'))))
    const operations = this.#operationsOf(shown, resources)
    return checkApi({ operations, sessions: [], store: { resources, changes: this.#changes }, written: [], lived: [] }, false)
  }

  /** Converts responses to operations, and skips those about objects that the store's history does not cover. */
  #operationsOf(shown: readonly Shown[], resources: ReadonlySet<string>): ApiOperation[] {
    const first = new Map<string, ApiState>()
    const states = new Map<string, ApiState>()
    for (const { key, revision, state } of this.#changes) {
      if (state === undefined) continue
      states.set(`${key}@${revision}`, state)
      if (revision <= this.#since) first.set(key, state)
    }
    const stateAt = (key: string, revision: number): ApiState | undefined =>
      revision <= this.#since ? first.get(key) : states.get(`${key}@${revision}`)
    return shown.flatMap((one, index) => {
      const resource = builtIn.has(`${one.plural}.${one.group}`) ? one.plural : `${one.plural}.${one.group}`
      const outcome = resources.has(resource) ? outcomeOf(one, resource, stateAt) : undefined
      if (outcome === undefined) return []
      const { invokedUs, returnedUs, isRead, name } = one
      const verb = name === '' ? 'list' : 'get'
      const version = isRead ? '' : '0'
      return [{ id: index + 1, client: 'the test', verb, key: keyOf(resource, one), version, invokedUs, returnedUs, outcome }]
    })
  }

  #stateOf(key: string, object: ApiObject, revision: number): ApiState {
    const { name, namespace } = object.metadata
    const under = key.slice(0, -`${namespace === undefined ? '' : `/${namespace}`}/${name}`.length)
    const plural = pluralOf.get(under)
    if (plural !== undefined && 'spec' in object) {
      const state = this.#recorder.storedState(plural, { ...object, spec: plain(object.spec) } as ApiObject, revision)
      // Adding or removing an empty field may or may not increase the generation, so allow both.
      return { ...state, besides: `${state.besides} ${crc32c(encoder.encode(JSON.stringify(object.spec)))}` }
    }
    // Do not check the generation, because what it tracks depends on the resource's definition.
    const { generation: _, ...metadata } = object.metadata
    const [, , group = '', custom = ''] = under.split('/')
    const resource = plural ?? (custom === '' ? group : `${custom}.${group}`)
    return this.#recorder.storedState(resource, { ...object, metadata }, revision)
  }
}

/** Drops empty fields and sorts keys, because clients can write the same value in many ways. */
function plain(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(plain)
  if (typeof value !== 'object' || value === null) return value
  const fields = Object.entries(value)
    .map(([name, field]) => [name, plain(field)] as const)
    .filter(([, field]) => !isNothing(field))
  return Object.fromEntries(fields.sort(([a], [b]) => (a < b ? -1 : 1)))
}

const isNothing = (value: unknown): boolean =>
  value === null || value === undefined || (typeof value === 'object' && Object.keys(value).length === 0)

const keyOf = (resource: string, { namespace, name }: { readonly namespace: string; readonly name: string }): string =>
  `${resource}/${namespace === '' ? '' : `${namespace}/`}${name}`

const absent: ApiOutcome = { kind: 'failed', code: 404, reason: 'NotFound', definite: true }

function outcomeOf(
  { name, revision, objects }: Shown,
  resource: string,
  stateAt: (key: string, revision: number) => ApiState | undefined
): ApiOutcome | undefined {
  const states = objects.map(object => stateAt(keyOf(resource, object), object.revision))
  if (!states.every(state => state !== undefined)) return undefined
  if (name === '') return { kind: 'list', revision, states, more: false }
  const [state] = states
  return state === undefined ? absent : { kind: 'object', state }
}
