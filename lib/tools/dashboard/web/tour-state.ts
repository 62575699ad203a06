// Tracks the user's progress through the playground's tour. Once the user has ended the tour, it does not start again
// by itself.

import { type Signal, signal } from '@preact/signals'
import type { TourProgress } from '../views/index.js'
import { loadPreference, savePreference } from './preferences.js'
import type { DashboardSource } from './trace-source.js'

const preferenceKey = 'tour'

/** This is undefined if the tour is not running. */
export const tourProgress: Signal<TourProgress | undefined> = signal(undefined)

/**
 * Starts the tour if appropriate, and returns whether it did. A link to a specific time, another view or another
 * cluster skips the tour, because the user came to see that instead.
 */
export function maybeStartTour({ controlPlane, view = 'raft' }: DashboardSource): boolean {
  const isFresh = controlPlane !== undefined && !/[#&](at|deeds|other)=/.test(location.hash)
  const isDefaultCluster = Object.values(controlPlane?.replicas ?? {}).every(count => count === 1)
  const shouldStart = isFresh && isDefaultCluster && view === 'raft' && loadPreference(preferenceKey) !== 'seen'
  tourProgress.value = shouldStart ? {} : undefined
  return shouldStart
}

/** The tour waits while the user looks at another view. */
export const isTourShown = (view: string): boolean => tourProgress.value !== undefined && view === 'raft'

export function endTour(): void {
  savePreference(preferenceKey, 'seen')
  tourProgress.value = undefined
}

/** Restarts the tour by reloading the page, because the tour needs a fresh run. */
export function restartTour(): void {
  savePreference(preferenceKey, 'wanted')
  location.assign(location.pathname)
}
