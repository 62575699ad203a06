// Estimates how long ago a revision was written, using only this server's clock. Timestamps inside objects come from
// the writer's clock, which may differ.
//
// An age is never overestimated. It can be too low by the interval between two observations, and by more for revisions
// written before this server started.

/** With one observation every few seconds, this covers more than the one-hour TTL of an Event. */
const observationsMax = 2048

export class RevisionAges {
  readonly #observations: { readonly revision: number; readonly atMs: number }[] = []

  /** Records that the store had reached the revision at the given time. */
  observe(revision: number, atMs: number): void {
    if (this.#observations.push({ revision, atMs }) > observationsMax) this.#observations.shift()
  }

  /** Returns the newest revision known to have been written before the given time, or 0 if there is none. */
  revisionBefore(cutoffMs: number): number {
    return this.#observations.findLast(({ atMs }) => atMs < cutoffMs)?.revision ?? 0
  }

  ageMs(revision: number, nowMs: number): number {
    return nowMs - (this.#observations.find(observation => observation.revision >= revision)?.atMs ?? nowMs)
  }
}
