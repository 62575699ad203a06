// Assigns each revision a distinct write from its candidates, if that is possible (Kuhn's algorithm, one augmenting
// path at a time).

import type { TxnOperation } from './history.js'

export class RevisionMatching {
  readonly #domains = new Map<number, readonly TxnOperation[]>()
  readonly #revisionByWrite = new Map<TxnOperation, number>()
  readonly #writeByRevision = new Map<number, TxnOperation>()

  /**
   * Assigns one of the writes in `domain` to the revision, replacing its previous candidates. If that is impossible, it
   * changes nothing and returns the revisions that compete for too few writes.
   */
  set(revision: number, domain: readonly TxnOperation[]): ReadonlySet<number> | undefined {
    const before = this.#domains.get(revision)
    const assigned = this.#writeByRevision.get(revision)
    this.#domains.set(revision, domain)
    if (assigned !== undefined && domain.includes(assigned)) return undefined
    if (assigned !== undefined) this.#unassign(revision, assigned)
    const visited = new Set<number>()
    if (this.#augment(revision, visited)) return undefined
    if (before === undefined) this.#domains.delete(revision)
    else {
      this.#domains.set(revision, before)
      if (assigned !== undefined) this.#assign(revision, assigned)
    }
    return visited
  }

  remove(revision: number): void {
    const assigned = this.#writeByRevision.get(revision)
    this.#domains.delete(revision)
    if (assigned !== undefined) this.#unassign(revision, assigned)
  }

  domain(revision: number): readonly TxnOperation[] {
    return this.#domains.get(revision) ?? []
  }

  /**
   * Returns the write currently assigned to the revision. It may later be swapped for another write in the revision's
   * domain.
   */
  assignedWrite(revision: number): TxnOperation | undefined {
    return this.#writeByRevision.get(revision)
  }

  #assign(revision: number, operation: TxnOperation): void {
    this.#writeByRevision.set(revision, operation)
    this.#revisionByWrite.set(operation, revision)
  }

  #unassign(revision: number, operation: TxnOperation): void {
    this.#writeByRevision.delete(revision)
    this.#revisionByWrite.delete(operation)
  }

  /**
   * Finds an augmenting path. The search is breadth-first, which gives the shortest path and avoids unbounded
   * recursion.
   */
  #augment(start: number, visited: Set<number>): boolean {
    const reachedFrom = new Map<TxnOperation, number>() // The revision from which the search reached each write.
    visited.add(start)
    for (const revision of visited) {
      for (const operation of this.domain(revision)) {
        if (reachedFrom.has(operation)) continue
        reachedFrom.set(operation, revision)
        const other = this.#revisionByWrite.get(operation)
        if (other === undefined) {
          this.#reassignAlongPath(operation, reachedFrom, start)
          return true
        }
        visited.add(other)
      }
    }
    return false
  }

  #reassignAlongPath(free: TxnOperation, reachedFrom: ReadonlyMap<TxnOperation, number>, start: number): void {
    for (let operation = free; ;) {
      const revision = reachedFrom.get(operation) as number
      const before = this.#writeByRevision.get(revision)
      this.#assign(revision, operation)
      if (revision === start || before === undefined) return
      operation = before
    }
  }
}
