// Tells apart the clients whose watches have different costs.

import type { Encoding } from '../../costs/index.js'
import { mastersGroup, type User } from '../authentication/user.js'
import type { ResourceCall } from '../request/resource-request-and-response.js'

/** What a watch costs. Only watches that agree in this can form a group. */
export interface Watcher {
  /** This is undefined if the watch has no price. */
  readonly encoding: Encoding | undefined
  /** The address of the controller manager or scheduler that pays for decoding the events. */
  readonly payer: string | undefined
  readonly isTool: boolean
}

/** kabuki's own tools, such as the dashboard and the checks of an experiment, list and watch only to observe. */
export const isTool = (user: User | undefined): boolean =>
  user?.name === 'system:root' && user.groups.includes(mastersGroup)

const payerPattern = /\/(scheduler|controller-manager)$/

export const watcherOf = ({ work, user, from, accepted }: ResourceCall): Watcher => ({
  encoding: work?.encoding,
  payer: accepted.light === true && payerPattern.test(from ?? '') ? from : undefined,
  isTool: isTool(user)
})
