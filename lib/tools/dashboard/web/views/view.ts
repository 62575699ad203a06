// A view is one tab of the dashboard. To add one, create a folder here and add a line to `index.ts`.

import type { ComponentType } from 'preact'
import type { DashboardState } from '../dashboard-state.js'

export interface View {
  /** The name of the view in the URL. */
  readonly name: string
  /** The tab's label, which is a single word. */
  readonly title: string
  readonly Component: ComponentType<{ readonly dashboard: DashboardState }>
}
