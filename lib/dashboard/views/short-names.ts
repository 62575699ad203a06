// Shortens `control-0/scheduler` to `scheduler` if no other machine has one.

import type { Chronicle } from '../cluster-history/index.js'
import { actorIn } from './naming.js'

/** External clients, such as `kubectl`, appear in the trace as the HTTP or gRPC port of the server that they call. */
export const isClients = (address: string): boolean => address.endsWith(':http') || address.endsWith(':grpc')

const dashboard = /^root\/dashboard(:|$)/

/** Identifies the dashboard's own messages, which the views leave out. */
export const isOfPage = ({ from, to }: { readonly from: string; readonly to: string }): boolean =>
  dashboard.test(from) || dashboard.test(to)

export type ShortName = (address: string) => string

export function shortNames(chronicle: Chronicle, us: number): ShortName {
  const counts = new Map<string, number>()
  for (const { address } of chronicle.actorsAt(us)) counts.set(actorIn(address), (counts.get(actorIn(address)) ?? 0) + 1)
  return address => {
    if (isClients(address)) return 'a client'
    const own = actorIn(address)
    return (counts.get(own.replace(/:.*/, '')) ?? 0) > 1 ? address : own
  }
}
