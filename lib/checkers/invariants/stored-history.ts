// Collects the store's changes to objects for the API checkers, and checks what a client saw against them.

import { names } from '../../kubernetes/names/index.js'
import type { ApiObject } from '../../kubernetes/object/index.js'
import { crc32c } from '../../runtime/std/index.js'
import { checkApi } from '../api/api.js'
import type { ApiViolation } from '../api/guarantee.js'
import type { ApiChange, ApiOperation, ApiOutcome, ApiState } from '../api/history.js'
import { ApiRecorder } from '../api/recorder.js'
import type { StoredChange } from './moment.js'

/** What an answer of the API showed a client. */
export interface Shown {
  /** By its path: '' of the core group. */
  readonly group: string
  readonly plural: string
  /** '' without, or of all. */
  readonly namespace: string
  /** '' of a list. */
  readonly name: string
  readonly invokedUs: number
  readonly returnedUs: number
  /** It had to be as new as all that was shown before. A write just shows what it left. */
  readonly isRead: boolean
  /** The resourceVersion of a list. */
  readonly revision: number
  /** None of one object: it was not there. */
  readonly objects: readonly { readonly namespace: string; readonly name: string; readonly revision: number }[]
}

const builtIn = new Set<string>(Object.values(names).map(({ group, plural }) => `${plural}.${group}`))
const pluralOf = new Map<string, string>(Object.values(names).map(({ storedUnder, plural }) => [`/registry/${storedUnder}`, plural]))
const encoder = new TextEncoder()
const changesMax = 200_000

export class StoredHistory {
  readonly #recorder = new ApiRecorder({ nowUs: () => 0, written: [], lived: [] })
  readonly #changes: ApiChange[] = []
  readonly #states = new Map<string, ApiState>() // Those that are there, by where they are stored.
  /** Objects that are older are known as they were then. */
  #since = 0

  /** What there is at that revision. */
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

  /** `shown`: what one client was shown, in the order in which it asked. */
  violations(shown: readonly Shown[] = []): readonly ApiViolation[] {
    const resources = new Set(this.#changes.map(({ key }) => key.slice(0, key.indexOf('/'))))
    const operations = this.#operationsOf(shown, resources)
    return checkApi({ operations, sessions: [], store: { resources, changes: this.#changes }, written: [], lived: [] }, false)
  }

  /** What the store has no history of is left out. */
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
      // An empty field may be a change, or none.
      return { ...state, besides: `${state.besides} ${crc32c(encoder.encode(JSON.stringify(object.spec)))}` }
    }
    // What its generation counts depends on its definition.
    const { generation: _, ...metadata } = object.metadata
    const [, , group = '', custom = ''] = under.split('/')
    const resource = plural ?? (custom === '' ? group : `${custom}.${group}`)
    return this.#recorder.storedState(resource, { ...object, metadata }, revision)
  }
}

/** Without what says nothing, and in one order: clients write the same in many ways. */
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
