// Finds the invariants that a history violates. An invariant is a function of the cluster's state at one revision.
// Operator authors write their own, and `built-in.ts` has those that hold in every cluster.

import type { ApiObject } from '../../../kubernetes/object/index.js'
import { ClusterSnapshot, type StoredChange } from './cluster-snapshot.js'

/** An invariant. It returns a description of what is wrong at that moment, or a falsy value if it holds. */
export type Invariant<O extends ApiObject = ApiObject> = (now: ClusterSnapshot<O>) => string | false | undefined

/** Invariants by name. */
export type Invariants<O extends ApiObject = ApiObject> = Readonly<Record<string, Invariant<O>>>

export interface InvariantViolation {
  readonly guarantee: string
  readonly excerpt: string
}

/** Replays the cluster's changes revision by revision, and checks the invariants after each. */
export class InvariantChecker<O extends ApiObject = ApiObject> {
  readonly snapshot = new ClusterSnapshot<O>()
  readonly #invariants: Invariants<O>
  readonly #violations = new Map<string, InvariantViolation>()

  constructor(invariants: Invariants<O>) {
    this.#invariants = invariants
  }

  /** The first violation of each invariant. */
  get violations(): readonly InvariantViolation[] {
    return [...this.#violations.values()]
  }

  /** Sets the initial state. */
  initialize(changes: readonly StoredChange<O>[], revision: number): void {
    for (const change of changes) this.snapshot.applyChange(change)
    this.snapshot.revision = revision
    this.#check(() => 'at the start')
  }

  /**
   * Applies changes in order, up to a revision. Changes with the same revision are one transaction, and are checked
   * together.
   */
  applyChanges(changes: readonly StoredChange<O>[], revision: number): void {
    let describers: (() => string)[] = []
    changes.forEach((change, index) => {
      const before = this.snapshot.applyChange(change)
      describers.push(() => describeChange(before, change.object))
      if (changes[index + 1]?.revision === change.revision) return
      this.#check(() => `at ${change.revision}, when ${describers.map(describe => describe()).join(' and ')}`)
      describers = []
    })
    this.snapshot.revision = revision
  }

  #check(when: () => string): void {
    for (const { guarantee, excerpt } of checkInvariants(this.#invariants, this.snapshot))
      if (!this.#violations.has(guarantee))
        this.#violations.set(guarantee, { guarantee, excerpt: `${excerpt}\n${when()}` })
  }
}

export function checkInvariants<O extends ApiObject>(
  invariants: Invariants<O>,
  now: ClusterSnapshot<O>
): InvariantViolation[] {
  const violations: InvariantViolation[] = []
  for (const [guarantee, invariant] of Object.entries(invariants)) {
    const excerpt: unknown = invariant(now)
    // The result of an async function would never count as a violation.
    if (typeof (excerpt as { readonly then?: unknown } | undefined)?.then === 'function')
      throw new Error(`the invariant ${JSON.stringify(guarantee)} cannot be checked: it must not be async`)
    if (typeof excerpt === 'string' && excerpt !== '') violations.push({ guarantee, excerpt })
  }
  return violations
}

/** Formats an object's kind and name, such as `Deployment default/web`. */
export const describeObject = ({ kind, metadata }: ApiObject): string =>
  `${kind} ${metadata.namespace === undefined ? '' : `${metadata.namespace}/`}${metadata.name}`

function describeChange(before: ApiObject | undefined, after: ApiObject | undefined): string {
  if (after === undefined)
    return before === undefined ? 'something was deleted' : `${describeObject(before)} was deleted`
  const writers = writersOf(before, after)
  const verb = before === undefined ? 'created' : 'changed'
  return `${describeObject(after)} was ${verb}${writers.length === 0 ? '' : ` by ${writers.join(' and ')}`}`
}

/** Returns the field managers whose managedFields entries changed. */
function writersOf(before: ApiObject | undefined, after: ApiObject): string[] {
  const entriesOf = (object: ApiObject | undefined): string[] =>
    (object?.metadata.managedFields ?? []).map(entry => JSON.stringify(entry))
  const previousEntries = new Set(entriesOf(before))
  const entries = after.metadata.managedFields ?? []
  const changed = entriesOf(after).flatMap((text, index) =>
    previousEntries.has(text) ? [] : [entries[index]?.manager ?? '']
  )
  return [...new Set(changed)].filter(name => name !== '')
}
