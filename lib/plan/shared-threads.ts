// SharedThreads: which nodes of a large cluster have their kubelets and proxies in one thread.

import type { ClusterShape } from './shape.js'

/** The first nodes are those that people look at and break: what one of them does holds nobody up. */
const nodesAlone = 8
/** With more simulated nodes than this, none is alone: eight threads would take 120 MB, and a simulated node runs nobody's program. */
const simulatedAloneUpTo = 100
/**
 * Of the others: a thread for each would take 13 MB and 60 ms, and each thread compiles the same code anew. A thousand simulated kubelets
 * have less to do than the API server's one thread.
 */
const nodesPerThread = { simulated: 1000, others: 100 } as const

/** The nodes whose kubelets share a thread with this one's, from 0; undefined: it has its own. */
export function matesOf(
  { nodes, runtime }: ClusterShape,
  { hasThreads }: { readonly hasThreads?: boolean },
  index: number
): { readonly first: number; readonly last: number } | undefined {
  const alone = runtime === 'simulated' && nodes > simulatedAloneUpTo ? 0 : nodesAlone
  if (index < alone || index >= nodes || hasThreads !== true) return undefined
  const count = runtime === 'simulated' ? nodesPerThread.simulated : nodesPerThread.others
  const first = index - ((index - alone) % count)
  return { first, last: Math.min(first + count, nodes) - 1 }
}

/** The same of kube-proxies, which share from the first node on: they have little to do, and threads are most of what a start and an idle cluster cost. */
export function proxyMatesOf(
  { nodes }: ClusterShape,
  { hasThreads }: { readonly hasThreads?: boolean },
  index: number
): { readonly first: number; readonly last: number } | undefined {
  if (nodes === 1 || index >= nodes || hasThreads !== true) return undefined
  const first = index - (index % nodesPerThread.others)
  return { first, last: Math.min(first + nodesPerThread.others, nodes) - 1 }
}

/**
 * Only actors of one name share one, who do not talk to each other: messages within a thread know no cuts. What runs containers shares none: a
 * machine that is paused has to hold still, and its containers' programs are no actors.
 */
export function shared<Child extends { readonly actor: string }>(
  child: Child,
  mates: { readonly first: number; readonly last: number } | undefined
): Child {
  return mates === undefined ? child : { ...child, thread: `root/${child.actor}-${mates.first + 1}-${mates.last + 1}` }
}
