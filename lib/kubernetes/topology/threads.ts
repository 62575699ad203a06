// Decides which components share a thread.
//
// By default each kubelet and kube-proxy has its own thread on the first eight nodes, so a fault or a hang of one does
// not affect another. Further nodes share threads, because each thread takes about 13 MB and 60 ms to start. The actors
// that run programs never share a thread: a paused machine must stop its containers' programs, which are not actors.

import type { ChildSpec } from '../../runtime/supervisor/index.js'
import type { ClusterConfig } from './cluster-config.js'
import type { ClusterNode } from './nodes.js'

/**
 * Users mostly inspect the first nodes and inject faults into them, so the other nodes never share a thread with these.
 */
const firstNodes = 8
/**
 * The number of later nodes whose kubelets share a thread, and likewise their kube-proxies. Even a thousand simulated
 * kubelets do less work than the API server.
 */
const nodesPerThread = { simulated: 1000, others: 100 } as const

export const inOwnThread = (address: string, actor: string, args: unknown): ChildSpec => ({
  address,
  actor,
  args,
  thread: address
})

/** An inclusive range of positions of configured nodes that share threads. */
interface ThreadGroup {
  readonly first: number
  readonly last: number
}

/**
 * Returns the nodes that share threads with this one, or undefined if it has its own threads. A node that is not a
 * configured one always has its own.
 */
export function threadGroupOf(
  { runtime, nodeThreads }: ClusterConfig,
  { hasThreads }: { readonly hasThreads?: boolean },
  { configured }: ClusterNode
): ThreadGroup | undefined {
  if (configured === undefined || hasThreads !== true) return undefined
  const { position, count } = configured
  if (position < firstNodes)
    return nodeThreads === 'one' ? { first: 0, last: Math.min(firstNodes, count) - 1 } : undefined
  const size = runtime === 'simulated' ? nodesPerThread.simulated : nodesPerThread.others
  const first = position - ((position - firstNodes) % size)
  return { first, last: Math.min(first + size, count) - 1 }
}

export function withSharedThread<Child extends { readonly actor: string }>(
  child: Child,
  group: ThreadGroup | undefined
): Child {
  if (group === undefined) return child
  return { ...child, thread: `root/${group.first === 0 ? 'nodes' : child.actor}-${group.first + 1}-${group.last + 1}` }
}

export const mainThread = 'root/main'

/** One thread holds the simulated containers of all nodes, so that they outlive a thread of kubelets. */
export function simulatedShimThread(
  { hasThreads, usesMainThread }: { readonly hasThreads?: boolean; readonly usesMainThread?: boolean },
  address: string
): string {
  if (usesMainThread === true) return mainThread
  return hasThreads === true ? 'root/shims' : address
}

const mainThreadActors = ['store', 'apiserver', 'controller-manager', 'scheduler', 'kubelet']

/**
 * Moves a component to the main thread, which saves CPU time if that thread follows every request: no thread has to be
 * woken, and V8 compiles the runtime only once. Faults cannot kill or pause such a component.
 */
export const inMainThread = <Child extends { readonly actor: string }>(child: Child): Child =>
  mainThreadActors.includes(child.actor) ? { ...child, thread: mainThread } : child
