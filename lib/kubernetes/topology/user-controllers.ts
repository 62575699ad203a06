// Describes the controllers that users add with `kabuki controller add`.

import type { Resource } from '../client/index.js'

export interface AddedController {
  readonly name: string
  readonly url: string
  /** The resource that it reconciles, followed by the resources that it owns. */
  readonly watched: readonly Resource[]
}

export const controllerMachine = (name: string): string => `controller-${name}`
