// SharedThreads: which kubelets and kube-proxies run in one thread.
//
// A thread for each would take 13 MB and 60 ms, and compile the same code anew: threads are most of what a start and an idle cluster cost.
// What runs containers shares none: a machine that is paused has to hold still, and its containers' programs are no actors.

import type { ClusterShape } from './shape.js'

/** The first nodes are those that people look at and break: the others do not hold them up. Their kubelets and proxies have one thread. */
const firstNodes = 8
/** Of the others, kubelets have one and proxies another. A thousand simulated kubelets have less to do than the API server's one thread. */
const nodesPerThread = { simulated: 1000, others: 100 } as const

/** Nodes, counted from 0. */
interface Mates {
  readonly first: number
  readonly last: number
}

/** The nodes that share threads with this one; undefined: it has its own, as has one that was added. */
export function matesOf(
  { nodes, runtime }: ClusterShape,
  { hasThreads }: { readonly hasThreads?: boolean },
  index: number
): Mates | undefined {
  if (index >= nodes || hasThreads !== true) return undefined
  if (index < firstNodes) return { first: 0, last: Math.min(firstNodes, nodes) - 1 }
  const count = runtime === 'simulated' ? nodesPerThread.simulated : nodesPerThread.others
  const first = index - ((index - firstNodes) % count)
  return { first, last: Math.min(first + count, nodes) - 1 }
}

export function shared<Child extends { readonly actor: string }>(child: Child, mates: Mates | undefined): Child {
  if (mates === undefined) return child
  return { ...child, thread: `root/${mates.first === 0 ? 'nodes' : child.actor}-${mates.first + 1}-${mates.last + 1}` }
}
