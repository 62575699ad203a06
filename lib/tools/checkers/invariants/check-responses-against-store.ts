// Collects the store's changes to objects for the API checkers, and checks what a client saw against them.

import { names } from '../../../kubernetes/names/index.js'
import type { ApiObject } from '../../../kubernetes/object/index.js'
import { crc32c } from '../../../runtime/std/index.js'
import { checkApi } from '../api/check-api.js'
import type { ApiViolation } from '../api/guarantee.js'
import type { ApiChange, ApiOperation, ApiOutcome, ApiState } from '../api/history.js'
import { ApiRecorder } from '../api/recorder.js'
import type { StoredChange } from './cluster-snapshot.js'

/** A summary of one API response that a client received. */
export interface ObservedResponse {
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

const builtInResources = new Set<string>(Object.values(names).map(({ group, plural }) => `${plural}.${group}`))
const pluralByPrefix = new Map<string, string>(
  Object.values(names).map(({ storagePrefix, plural }) => [`/registry/${storagePrefix}`, plural])
)
const encoder = new TextEncoder()
const changesMax = 200_000

export class StoredHistory {
  readonly #recorder = new ApiRecorder({ nowUs: () => 0, written: [], lived: [] })
  readonly #changes: ApiChange[] = []
  readonly #states = new Map<string, ApiState>() // The objects that currently exist, by store key.
  /** The revision at which recording started. Older objects are known only in their state at this revision. */
  #initialRevision = 0

  /** Records the objects that exist at the initial revision. */
  initialize(changes: readonly StoredChange[], revision: number): void {
    this.#initialRevision = revision
    this.applyChanges(changes)
  }

  applyChanges(changes: readonly StoredChange[]): void {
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

  /** Checks the history. `responses` holds the responses that one client received, in request order. */
  violations(responses: readonly ObservedResponse[] = []): readonly ApiViolation[] {
    const resources = new Set(this.#changes.map(({ key }) => key.slice(0, key.indexOf('/'))))
    const operations = this.#operationsOf(responses, resources)
    return checkApi(
      { operations, sessions: [], store: { resources, changes: this.#changes }, written: [], lived: [] },
      false
    )
  }

  /** Converts responses to operations, and skips those about objects that the store's history does not cover. */
  #operationsOf(responses: readonly ObservedResponse[], resources: ReadonlySet<string>): ApiOperation[] {
    const initialStates = new Map<string, ApiState>()
    const states = new Map<string, ApiState>()
    for (const { key, revision, state } of this.#changes) {
      if (state === undefined) continue
      states.set(`${key}@${revision}`, state)
      if (revision <= this.#initialRevision) initialStates.set(key, state)
    }
    const stateAt = (key: string, revision: number): ApiState | undefined =>
      revision <= this.#initialRevision ? initialStates.get(key) : states.get(`${key}@${revision}`)
    return responses.flatMap((response, index) => {
      const resource = builtInResources.has(`${response.plural}.${response.group}`)
        ? response.plural
        : `${response.plural}.${response.group}`
      const outcome = resources.has(resource) ? outcomeOf(response, resource, stateAt) : undefined
      if (outcome === undefined) return []
      const { invokedUs, returnedUs, isRead, name } = response
      const verb = name === '' ? 'list' : 'get'
      const version = isRead ? '' : '0'
      return [
        {
          id: index + 1,
          client: 'the test',
          verb,
          key: keyOf(resource, response),
          version,
          invokedUs,
          returnedUs,
          outcome
        }
      ]
    })
  }

  #stateOf(key: string, object: ApiObject, revision: number): ApiState {
    const { name, namespace } = object.metadata
    const storagePrefix = key.slice(0, -`${namespace === undefined ? '' : `/${namespace}`}/${name}`.length)
    const plural = pluralByPrefix.get(storagePrefix)
    if (plural !== undefined && 'spec' in object) {
      const state = this.#recorder.storedState(
        plural,
        { ...object, spec: normalize(object.spec) } as ApiObject,
        revision
      )
      // Adding or removing an empty field may or may not increase the generation, so allow both.
      return { ...state, besides: `${state.besides} ${crc32c(encoder.encode(JSON.stringify(object.spec)))}` }
    }
    // Do not check the generation, because what it tracks depends on the resource's definition.
    const { generation: _, ...metadata } = object.metadata
    const [, , group = '', custom = ''] = storagePrefix.split('/')
    const resource = plural ?? (custom === '' ? group : `${custom}.${group}`)
    return this.#recorder.storedState(resource, { ...object, metadata }, revision)
  }
}

/** Drops empty fields and sorts keys, because clients can write the same value in many ways. */
function normalize(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(normalize)
  if (typeof value !== 'object' || value === null) return value
  const fields = Object.entries(value)
    .map(([name, field]) => [name, normalize(field)] as const)
    .filter(([, field]) => !isEmpty(field))
  return Object.fromEntries(fields.sort(([a], [b]) => (a < b ? -1 : 1)))
}

const isEmpty = (value: unknown): boolean =>
  value === null || value === undefined || (typeof value === 'object' && Object.keys(value).length === 0)

const keyOf = (resource: string, { namespace, name }: { readonly namespace: string; readonly name: string }): string =>
  `${resource}/${namespace === '' ? '' : `${namespace}/`}${name}`

const notFoundOutcome: ApiOutcome = { kind: 'failed', code: 404, reason: 'NotFound', definite: true }

function outcomeOf(
  { name, revision, objects }: ObservedResponse,
  resource: string,
  stateAt: (key: string, revision: number) => ApiState | undefined
): ApiOutcome | undefined {
  const states = objects.map(object => stateAt(keyOf(resource, object), object.revision))
  if (!states.every(state => state !== undefined)) return undefined
  if (name === '') return { kind: 'list', revision, states, more: false }
  const [state] = states
  return state === undefined ? notFoundOutcome : { kind: 'object', state }
}
