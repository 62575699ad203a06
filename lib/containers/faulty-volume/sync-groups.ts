// Decides which syncs share one delay of a slow disk.
//
// On ext4, concurrent syncs of a file wait for the same write. FUSE sends them one after another, because `fuse_fsync`
// holds the inode's lock. So a sync counts as concurrent if it directly follows a delayed one, comes from another
// thread, and has nothing new to save.

const gapMsMax = 50

export class SyncGroups {
  /** The groups are in the order in which they end. */
  readonly #byFile = new Map<number, { readonly threads: Set<number>; readonly endMs: number }>()

  /** Call this when a delayed sync ends. */
  open(file: number, thread: number, nowMs: number): void {
    for (const [other, { endMs }] of this.#byFile) {
      if (endMs >= nowMs) break
      this.close(other)
    }
    this.close(file)
    this.#byFile.set(file, { threads: new Set([thread]), endMs: nowMs + gapMsMax })
  }

  /** Returns false if the sync needs a delay of its own. */
  join(file: number, thread: number, nowMs: number): boolean {
    const group = this.#byFile.get(file)
    if (group === undefined || group.endMs < nowMs || group.threads.has(thread)) return false
    group.threads.add(thread)
    return true
  }

  /** Call this when the file changes. */
  close(file: number): void {
    this.#byFile.delete(file)
  }
}
