// Decides how many events the watch cache keeps of one kind, and how many a watcher may lag, with upstream's rules
// (apiserver, pkg/storage/cacher/watch_cache.go).

export const historyEventsMin = 100
const historyEventsMax = 102_400
/** The history grows rather than drop an event that is younger than this. */
const freshMs = 75_000
const watcherBufferEvents = { min: 10, max: 100, maxForIndexedKind: 1_000 }

/**
 * Returns the new capacity of a history that is full. `oldestAgeMs` is the age of its oldest event, and `quarterAgeMs`
 * that of the oldest event in its newest quarter.
 */
export function resizedCapacity(capacity: number, oldestAgeMs: number, quarterAgeMs: number): number {
  if (oldestAgeMs < freshMs) return Math.min(2 * capacity, historyEventsMax)
  if (quarterAgeMs > freshMs) return Math.max(capacity / 2, historyEventsMin)
  return capacity
}

/**
 * A watcher's buffer holds about a second of events. Some kinds are indexed by node, and a watcher of one node gets few
 * of their events.
 */
export function watcherBufferOf(capacity: number, isKindIndexed: boolean, selectsNode: boolean): number {
  const { min, max, maxForIndexedKind } = watcherBufferEvents
  if (isKindIndexed && selectsNode) return min
  const eventsPerSecond = Math.ceil((1000 * capacity) / freshMs)
  return Math.max(min, Math.min(eventsPerSecond, isKindIndexed ? maxForIndexedKind : max))
}
