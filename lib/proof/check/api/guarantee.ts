// The guarantees that the Kubernetes API gives its clients, each identified by the sentence that states it, and their violations.

export const apiGuarantees = {
  agreement: 'all clients see the same state of an object at a given resourceVersion',
  noLostWrite: 'an acknowledged write is in the history, at the resourceVersion that was returned',
  noInvention: 'every change to an object comes from a request that was not rejected',
  atMostOnce: 'a write takes effect at most once',
  writeOrder: 'a write gets a higher resourceVersion than any seen before it was sent',
  optimistic: 'an update that names a resourceVersion succeeds only on the object at that resourceVersion',
  precondition: 'a write that names a uid succeeds only on the object with that uid',
  noLostUpdate: 'an increment never overwrites an earlier increment',
  noOverwrite: 'the desired state that a user wrote stays until a user changes it',
  conflictOnlyIfChanged: 'a write fails with Conflict only if the object may have changed',
  createOnce: 'a create succeeds only if no object has that name',
  existsOnlyIfCreated: 'a create fails with AlreadyExists only if the object may exist',
  uidOnce: 'a uid belongs to one object and is never reused',
  immutable: 'metadata.uid and metadata.creationTimestamp of an object never change',
  deletionStays: 'metadata.deletionTimestamp is never unset',
  generation: 'metadata.generation increases by one with each change to the desired state, and at no other time',
  consistent: 'a read without a resourceVersion reflects everything that any client saw before the read was sent',
  monotonic: 'a client’s consistent reads never go back in time',
  notOlderThan: 'a read with a resourceVersion returns data at least that new',
  exact: 'a list at an exact resourceVersion returns the state at that version',
  snapshot: 'a list contains exactly the objects that existed at its resourceVersion, each once',
  chunks: 'all pages of a list have the resourceVersion of the first page',
  watchOrdered: 'a watch delivers changes in resourceVersion order, starting after the requested version',
  watchUnique: 'a watch delivers each change only once',
  watchReliable: 'a list followed by a watch misses no change',
  watchTrue: 'a watch delivers only changes that happened',
  watchTypes: 'each event has the right type (ADDED, MODIFIED or DELETED) for the watch’s selector',
  bookmark: 'a watch sends a bookmark only after all changes up to its resourceVersion',
  watchCaughtUp: 'an open watch catches up when there are no faults'
} as const

export type ApiGuarantee = (typeof apiGuarantees)[keyof typeof apiGuarantees]

export interface ApiViolation {
  readonly guarantee: ApiGuarantee
  readonly excerpt: string
}

const ofOneMax = 5 // Per guarantee. The first few violations are enough.

export class ApiViolations {
  readonly list: ApiViolation[] = []
  readonly #counts = new Map<ApiGuarantee, number>()

  add(guarantee: ApiGuarantee, ...lines: readonly string[]): void {
    const count = (this.#counts.get(guarantee) ?? 0) + 1
    this.#counts.set(guarantee, count)
    if (count <= ofOneMax) this.list.push({ guarantee, excerpt: lines.join('\n') })
  }
}
