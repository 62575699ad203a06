// Tells apart the clients whose reads would cost upstream less than their number suggests.

import { machineOf } from '../../../runtime/actor/index.js'
import type { Encoding } from '../../costs/index.js'
import { mastersGroup, type User } from '../authentication/user.js'
import type { ResourceCall } from '../request/resource-request-and-response.js'

/** What a watch costs. Only watches that agree in this can form a group. */
export interface Watcher {
  /** This is undefined if the watch has no price. */
  readonly encoding: Encoding | undefined
  /** The address of the controller manager or scheduler whose shared informer the watch stands for. */
  readonly sharedBy: string | undefined
  readonly isTool: boolean
}

/** kabuki's own tools, such as the dashboard and the checks of an experiment, list and watch only to observe. */
export const isTool = (user: User | undefined): boolean =>
  user?.name === 'system:root' && user.groups.includes(mastersGroup)

/**
 * Returns the control plane component to which an informer belongs. Here each controller has its own informers, whereas
 * upstream's share one for each kind.
 */
export function sharedInformerOf({ user: { name }, from, accepted }: ResourceCall): string | undefined {
  if (from === undefined || accepted.light !== true) return undefined
  if (name === 'system:kube-scheduler') return `${machineOf(from)}/scheduler`
  const isController =
    name === 'system:kube-controller-manager' || name.startsWith('system:serviceaccount:kube-system:')
  return isController ? `${machineOf(from)}/controller-manager` : undefined
}

export const watcherOf = (call: ResourceCall): Watcher => ({
  encoding: call.work?.encoding,
  sharedBy: sharedInformerOf(call),
  isTool: isTool(call.user)
})

/** The informers of one manager list within this time of each other, at its start and after an outage. */
const sharedListMs = 30_000
const sharedListsMax = 4096

/** Makes only the first of a manager's controllers pay for a list. */
export class SharedLists {
  readonly #payers = new Map<string, { readonly from: string | undefined; readonly atMs: number }>()

  isPaidByAnother(call: ResourceCall, selectionKey: string, nowMs: number): boolean {
    const component = sharedInformerOf(call)
    if (component === undefined) return false
    const key = `${component} ${selectionKey}`
    const payer = this.#payers.get(key)
    if (payer !== undefined && payer.from !== call.from && nowMs - payer.atMs < sharedListMs) return true
    if (this.#payers.size >= sharedListsMax) this.#payers.clear()
    this.#payers.set(key, { from: call.from, atMs: nowMs })
    return false
  }
}
