// Indexes every known version of every object in resourceVersion order, as the reference for the API checks. The
// versions come from the store's own history if that was read, and otherwise from what the clients saw. In the second
// case versions may be missing, so an object's absence proves something only if nothing but the recorded clients could
// have deleted it.

import { binarySearch } from '../../../runtime/std/index.js'
import { describeVersion } from './format.js'
import { type ApiViolations, apiGuarantees } from './guarantee.js'
import { type ApiHistory, type ApiOperation, type ApiState, isRejected, resourceOf } from './history.js'

export interface ObjectVersion {
  readonly key: string
  readonly revision: number
  /** This is undefined if the version is a deletion. */
  readonly state: ApiState | undefined
  readonly seen: string
}

const noVersions: readonly ObjectVersion[] = []

export class VersionIndex {
  readonly #history: ApiHistory
  readonly #byKey = new Map<string, ObjectVersion[]>()
  readonly #byResource = new Map<string, ObjectVersion[]>()
  readonly #writersByMark = new Map<string, ApiOperation>()
  readonly #deletes = new Map<string, ApiOperation[]>() // The delete requests that may have taken effect, by key.

  constructor(history: ApiHistory, violations: ApiViolations) {
    this.#history = history
    const versionsByKey = new Map<string, Map<number, ObjectVersion>>()
    for (const { key, revision, state } of history.store?.changes ?? [])
      recordVersion(versionsByKey, { key, revision, state, seen: 'the store' }, violations)
    for (const operation of history.operations) {
      const { outcome, client, mark, verb, key } = operation
      if (outcome?.kind === 'object')
        this.#observe(versionsByKey, outcome.state, client, violations, false, verb !== 'get')
      else if (outcome?.kind === 'list')
        for (const state of outcome.states) this.#observe(versionsByKey, state, client, violations)
      if (mark !== undefined && mark !== '') this.#writersByMark.set(mark, operation)
      if (verb === 'delete' && !isRejected(operation)) this.#deletes.getOrInsert(key, []).push(operation)
    }
    for (const { client, selector, watches } of history.sessions) {
      for (const event of watches.flatMap(watch => watch.events)) {
        if (event.type === 'BOOKMARK') continue
        if (event.type !== 'DELETED') this.#observe(versionsByKey, event.state, client, violations)
        // With a selector, DELETED may also mean that the object no longer matches, so it does not prove a deletion.
        else if (selector === undefined) this.#observe(versionsByKey, event.state, client, violations, true)
      }
    }
    for (const [key, versions] of versionsByKey) {
      const sorted = [...versions.values()].sort(byRevision)
      this.#byKey.set(key, sorted)
      for (const version of sorted) this.#byResource.getOrInsert(resourceOf(key), []).push(version)
    }
    for (const versions of this.#byResource.values()) versions.sort(byRevision)
  }

  #observe(
    versionsByKey: Map<string, Map<number, ObjectVersion>>,
    state: ApiState,
    client: string,
    violations: ApiViolations,
    isDeletion = false,
    isWriteResponse = false
  ): void {
    const { key, revision } = state
    const version: ObjectVersion = { key, revision, state: isDeletion ? undefined : state, seen: client }
    if (this.isComplete(key) && versionsByKey.get(key)?.has(revision) !== true) {
      const guarantee = isWriteResponse ? apiGuarantees.noLostWrite : apiGuarantees.noInvention
      violations.add(guarantee, `${describeVersion(version)}; it is not in the store’s history`)
    }
    recordVersion(versionsByKey, version, violations)
  }

  keys(): Iterable<string> {
    return this.#byKey.keys()
  }

  versionsOf(key: string): readonly ObjectVersion[] {
    return this.#byKey.get(key) ?? noVersions
  }

  /** All versions of the objects of a resource, in order. */
  versionsOfResource(resource: string): readonly ObjectVersion[] {
    return this.#byResource.get(resource) ?? noVersions
  }

  at(key: string, revision: number): ObjectVersion | undefined {
    const version = this.versionsOf(key)[indexAfter(this.versionsOf(key), revision - 1)]
    return version?.revision === revision ? version : undefined
  }

  /** The newest version at or before that revision. */
  asOf(key: string, revision: number): ObjectVersion | undefined {
    const after = indexAfter(this.versionsOf(key), revision)
    return after === 0 ? undefined : this.versionsOf(key)[after - 1]
  }

  /** The first version after that revision. */
  after(key: string, revision: number): ObjectVersion | undefined {
    return this.versionsOf(key)[indexAfter(this.versionsOf(key), revision)]
  }

  /** Whether every version of the object is known from the store's history. */
  isComplete(key: string): boolean {
    return this.#history.store?.resources.has(resourceOf(key)) === true
  }

  /** Whether only the recorded clients create and delete the object. Other components may still update it. */
  isClientManaged(key: string): boolean {
    return startsWithAny(key, this.#history.written) || startsWithAny(key, this.#history.lived)
  }

  areAllWritesKnown(key: string): boolean {
    return this.isComplete(key) || startsWithAny(key, this.#history.written)
  }

  isLifecycleKnown(key: string): boolean {
    return this.isComplete(key) || this.isClientManaged(key)
  }

  writerOf(mark: string): ApiOperation | undefined {
    return this.#writersByMark.get(mark)
  }

  deletesOf(key: string): readonly ApiOperation[] {
    return this.#deletes.get(key) ?? []
  }

  /** Whether the object may have been deleted after `revision` and before the time `beforeUs`. */
  mayBeDeleted(key: string, revision: number, beforeUs: number): boolean {
    if (this.versionsOf(key).some(version => version.state === undefined && version.revision > revision)) return true
    if (this.isComplete(key)) return false
    return !this.isLifecycleKnown(key) || this.deletesOf(key).some(({ invokedUs }) => invokedUs < beforeUs)
  }
}

/** The index of the first version after that revision. */
export const indexAfter = (versions: readonly ObjectVersion[], revision: number): number =>
  binarySearch(versions.length, index => (versions[index] as ObjectVersion).revision > revision)

function recordVersion(
  versionsByKey: Map<string, Map<number, ObjectVersion>>,
  version: ObjectVersion,
  violations: ApiViolations
): void {
  const { key, revision, state } = version
  const keyVersions = versionsByKey.get(key)
  if (keyVersions === undefined) return void versionsByKey.set(key, new Map([[revision, version]]))
  const other = keyVersions.get(revision)
  if (other === undefined) return void keyVersions.set(revision, version)
  if (other.state === state) return
  if (other.state?.content !== state?.content || other.state?.uid !== state?.uid)
    violations.add(apiGuarantees.agreement, describeVersion(other), describeVersion(version))
}

const byRevision = (a: ObjectVersion, b: ObjectVersion): number => a.revision - b.revision

const startsWithAny = (key: string, prefixes: readonly string[]): boolean =>
  prefixes.some(prefix => key.startsWith(prefix))
