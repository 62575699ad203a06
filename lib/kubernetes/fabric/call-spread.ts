// Says where each node's rules send the calls to one address of a Service, for a flood that makes no connections.

import type { SocketAddress } from '../../io/sockets/index.js'
import { memoizeByObject } from '../../runtime/std/index.js'
import type { FabricNode } from './nodes-and-their-rules.js'

/** Nodes whose rules agree. */
export interface CallSpread {
  readonly nodes: readonly string[]
  /** Each gets the same share. If there is none, calls are refused unless `isDropped`. */
  readonly endpoints: readonly SocketAddress[]
  readonly isDropped: boolean
}

export interface SpreadProtocol {
  /** `rule` is a name such as `TCP 127.9.0.10:80`. With `triesOthers`, a refused call goes on to the next endpoint. */
  spreadCalls(query: { readonly rule: string }): { readonly spreads: CallSpread[]; readonly triesOthers: boolean }
}

const noEndpoints: readonly SocketAddress[] = []

const keyOf = memoizeByObject((endpoints: readonly SocketAddress[]): string =>
  endpoints.map(({ address, port }) => `${address} ${port}`).join()
)

/** Nodes whose kube-proxy has never written are left out. */
export function spreadCalls(nodes: readonly FabricNode[], name: string): CallSpread[] {
  const spreads = new Map<string, CallSpread & { readonly nodes: string[] }>()
  for (const { name: node, rules } of nodes) {
    if (!rules.isWritten) continue
    const { rule } = rules.find(name)
    const endpoints = rule === undefined ? noEndpoints : rules.spread(rule)
    const isDropped = rule?.hasOnlyRemote === true && endpoints.length === 0
    const key = isDropped ? 'dropped' : keyOf(endpoints)
    spreads.getOrInsertComputed(key, () => ({ nodes: [], endpoints, isDropped })).nodes.push(node)
  }
  return [...spreads.values()]
}
