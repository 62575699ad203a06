// Revision ages: how long ago something was written, by this server's clock alone. A time in an object is of its writer's clock.
//
// Guarantee: an age is never too high. It is too low by the time between two sightings, and for what is older than this server.

/** With one every few seconds they cover more than an Event's hour. */
const sightingsMax = 2048

export class RevisionAges {
  readonly #sightings: { readonly revision: number; readonly atMs: number }[] = []

  /** The store has reached that revision by now. */
  saw(revision: number, atMs: number): void {
    if (this.#sightings.push({ revision, atMs }) > sightingsMax) this.#sightings.shift()
  }

  /** The newest revision that was written before then; 0 if none is known to be. */
  revisionBefore(thenMs: number): number {
    return this.#sightings.findLast(({ atMs }) => atMs < thenMs)?.revision ?? 0
  }

  ageMs(revision: number, nowMs: number): number {
    return nowMs - (this.#sightings.find(one => one.revision >= revision)?.atMs ?? nowMs)
  }
}
