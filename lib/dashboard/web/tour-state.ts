// Tracks the user's progress through the playground's tour. Once the user has ended the tour, it does not start again by itself.

import { type Signal, signal } from '@preact/signals'
import type { TourProgress } from '../views/index.js'
import { keep, kept } from './memory.js'
import type { Source } from './source.js'

const place = 'tour'

/** This is undefined if the tour is not running. */
export const tourProgress: Signal<TourProgress | undefined> = signal(undefined)

/**
 * Starts the tour if appropriate, and returns whether it did. A link to a specific time or another view skips the tour,
 * because the user came to see that instead.
 */
export function beginTour({ kind, isSystem, view = 'raft' }: Source): boolean {
  const isFresh = kind === 'playground' && isSystem !== true && !/[#&](at|deeds)=/.test(location.hash)
  const isMeant = isFresh && view === 'raft' && kept(place) !== 'seen'
  tourProgress.value = isMeant ? {} : undefined
  return isMeant
}

export function endTour(): void {
  keep(place, 'seen')
  tourProgress.value = undefined
}

/** Restarts the tour by reloading the page, because the tour needs a fresh run. */
export function beginTourAgain(): void {
  keep(place, 'wanted')
  location.assign(location.pathname)
}
