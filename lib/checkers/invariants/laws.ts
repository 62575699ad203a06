// Finds the invariants that a history violates. An invariant is a function of the cluster's state at one revision.
// Operator authors write their own, and `standing.ts` has those that hold in every cluster.

import type { ApiObject } from '../../kubernetes/object/index.js'
import { Moment, type StoredChange } from './moment.js'

/** An invariant. It returns a description of what is wrong at that moment, or a falsy value if it holds. */
export type Law<O extends ApiObject = ApiObject> = (now: Moment<O>) => string | false | undefined

/** Invariants by name. */
export type Laws<O extends ApiObject = ApiObject> = Readonly<Record<string, Law<O>>>

export interface Broken {
  readonly guarantee: string
  readonly excerpt: string
}

/** Replays the cluster's changes revision by revision, and checks the invariants after each. */
export class Past<O extends ApiObject = ApiObject> {
  readonly now = new Moment<O>()
  readonly #always: Laws<O>
  readonly #broken = new Map<string, Broken>()

  constructor(always: Laws<O>) {
    this.#always = always
  }

  /** The first violation of each invariant. */
  get broken(): readonly Broken[] {
    return [...this.#broken.values()]
  }

  /** Sets the initial state. */
  begin(changes: readonly StoredChange<O>[], revision: number): void {
    for (const change of changes) this.now.take(change)
    this.now.revision = revision
    this.#judge('at the start')
  }

  /** Applies changes in order, up to a revision. Changes with the same revision are one transaction, and are checked together. */
  take(changes: readonly StoredChange<O>[], revision: number): void {
    let texts: string[] = []
    changes.forEach((change, at) => {
      const before = this.now.take(change)
      texts.push(textOf(before, change.object))
      if (changes[at + 1]?.revision === change.revision) return
      this.#judge(`at ${change.revision}, when ${texts.join(' and ')}`)
      texts = []
    })
    this.now.revision = revision
  }

  #judge(when: string): void {
    for (const { guarantee, excerpt } of brokenNow(this.#always, this.now))
      if (!this.#broken.has(guarantee)) this.#broken.set(guarantee, { guarantee, excerpt: `${excerpt}\n${when}` })
  }
}

export function brokenNow<O extends ApiObject>(laws: Laws<O>, now: Moment<O>): Broken[] {
  const broken: Broken[] = []
  for (const [guarantee, law] of Object.entries(laws)) {
    const excerpt: unknown = law(now)
    // The result of an async function would never count as a violation.
    if (typeof (excerpt as { readonly then?: unknown } | undefined)?.then === 'function')
      throw new Error(`the invariant ${JSON.stringify(guarantee)} cannot be checked: it must not be async`)
    if (typeof excerpt === 'string' && excerpt !== '') broken.push({ guarantee, excerpt })
  }
  return broken
}

/** Formats an object's kind and name, such as `Deployment default/web`. */
export const textOfObject = ({ kind, metadata }: ApiObject): string =>
  `${kind} ${metadata.namespace === undefined ? '' : `${metadata.namespace}/`}${metadata.name}`

function textOf(before: ApiObject | undefined, after: ApiObject | undefined): string {
  if (after === undefined) return before === undefined ? 'something was deleted' : `${textOfObject(before)} was deleted`
  const writers = writersOf(before, after)
  const done = before === undefined ? 'created' : 'changed'
  return `${textOfObject(after)} was ${done}${writers.length === 0 ? '' : ` by ${writers.join(' and ')}`}`
}

/** Returns the field managers whose managedFields entries changed. */
function writersOf(before: ApiObject | undefined, after: ApiObject): string[] {
  const entriesOf = (object: ApiObject | undefined): string[] => (object?.metadata.managedFields ?? []).map(entry => JSON.stringify(entry))
  const known = new Set(entriesOf(before))
  const entries = after.metadata.managedFields ?? []
  const changed = entriesOf(after).flatMap((text, at) => (known.has(text) ? [] : [entries[at]?.manager ?? '']))
  return [...new Set(changed)].filter(name => name !== '')
}
