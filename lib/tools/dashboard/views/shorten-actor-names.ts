// Shortens `control-0/scheduler` to `scheduler` if no other machine has one.

import type { ClusterHistory } from '../../../observability/history/cluster/index.js'
import { actorNameOf } from '../../../observability/history/story/index.js'

/** External clients, such as `kubectl`, appear in the trace as the HTTP or gRPC port of the server that they call. */
export const isClientPort = (address: string): boolean => address.endsWith(':http') || address.endsWith(':grpc')

const dashboardAddress = /^root\/dashboard(:|$)/

/** Identifies the dashboard's own messages, which the views leave out. */
export const isDashboardMessage = ({ from, to }: { readonly from: string; readonly to: string }): boolean =>
  dashboardAddress.test(from) || dashboardAddress.test(to)

export type NameShortener = (address: string) => string

export function createNameShortener(history: ClusterHistory, us: number): NameShortener {
  const counts = new Map<string, number>()
  for (const { address } of history.actorsAt(us))
    counts.set(actorNameOf(address), (counts.get(actorNameOf(address)) ?? 0) + 1)
  return address => {
    if (isClientPort(address)) return 'a client'
    const actorName = actorNameOf(address)
    return (counts.get(actorName.replace(/:.*/, '')) ?? 0) > 1 ? address : actorName
  }
}
