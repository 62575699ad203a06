// Controllers: those of users, which `kabuki controller add` has brought into a cluster.

import type { Resource } from '../kubernetes/client/index.js'

export interface AddedController {
  readonly name: string
  /** Of its compiled module. */
  readonly url: string
  /** The resource of the kind that it is for, then those of the kinds that it owns. */
  readonly watched: readonly Resource[]
}

export const controllerMachine = (name: string): string => `controller-${name}`
