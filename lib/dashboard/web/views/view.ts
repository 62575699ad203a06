// A view is one tab of the dashboard. To add one, create a folder here and add a line to `index.ts`.

import type { ComponentType } from 'preact'
import type { Play } from '../play.js'

export interface View {
  /** In the page's address. */
  readonly name: string
  /** On the tab: one word. */
  readonly title: string
  readonly Component: ComponentType<{ readonly play: Play }>
}
