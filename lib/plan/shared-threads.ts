// SharedThreads: which nodes of a large cluster have their kubelets and proxies in one thread.

import type { ClusterShape } from './shape.js'

/** The first nodes are those that people look at and break: what one of them does holds nobody up. */
const nodesAlone = 8
/**
 * Of those after them: a thread for each would take 13 MB and 60 ms. Each compiles the same code anew: a pod costs a seventh less where a thousand
 * simulated nodes have four threads than where they have ten.
 */
const nodesPerThread = { simulated: 250, others: 100 } as const

/** The nodes whose kubelets share a thread with this one's, from 0; undefined: it has its own. */
export function matesOf(
  { nodes, runtime }: ClusterShape,
  { hasThreads }: { readonly hasThreads?: boolean },
  index: number
): { readonly first: number; readonly last: number } | undefined {
  if (index < nodesAlone || index >= nodes || hasThreads !== true) return undefined
  const count = runtime === 'simulated' ? nodesPerThread.simulated : nodesPerThread.others
  const first = index - ((index - nodesAlone) % count)
  return { first, last: Math.min(first + count, nodes) - 1 }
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
