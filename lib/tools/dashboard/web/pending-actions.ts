// Performs the actions of buttons and forms, and keeps track of those whose result has not arrived.

import { signal } from '@preact/signals'
import type { Action } from '../actions/index.js'
import type { DashboardState, Notice } from './dashboard-state.js'

/** Each action is held as JSON, so that equal ones are found. */
export const pendingActions = signal<readonly string[]>([])

/** Returns the result, which is also the page's notice. While an equal action is pending, it does nothing. */
export async function performOnce(dashboard: DashboardState, action: Action): Promise<Notice | undefined> {
  const id = JSON.stringify(action)
  if (pendingActions.value.includes(id)) return undefined
  pendingActions.value = [...pendingActions.value, id]
  dashboard.notice.value = undefined
  try {
    await dashboard.perform(action)
    return dashboard.notice.value
  } finally {
    pendingActions.value = pendingActions.value.filter(other => other !== id)
  }
}
