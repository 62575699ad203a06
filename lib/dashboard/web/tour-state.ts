// Tracks the user's progress through the playground's tour. Once the user has ended the tour, it does not start again by itself.

import { type Signal, signal } from '@preact/signals'
import type { TourProgress } from '../views/index.js'
import { keep, kept } from './memory.js'
import type { Source } from './source.js'

const place = 'tour'

/** Undefined: there is no tour. */
export const tourProgress: Signal<TourProgress | undefined> = signal(undefined)

/** Whether it begins. A link to a moment or to another view is for somebody who wants to see that. */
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

/** It needs a run in which nothing was done yet. */
export function beginTourAgain(): void {
  keep(place, 'wanted')
  location.assign(location.pathname)
}
