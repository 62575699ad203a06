// Chooses the heap limits of a thread from the actor that it runs. The limits match the store's quota, so the store
// rejects writes before a thread runs out of memory.

import { type ClusterConfig, nodeCountOf } from '../../kubernetes/topology/index.js'
import type { HeapLimits } from '../../runtime/threads/index.js'
import { quotaBytesDefault } from '../../store/member/index.js'

const mib = 2 ** 20

/** The actors that may hold every object, or every object of a kind, in memory. */
const objectHolders = [
  'store',
  'apiserver',
  'controller-manager',
  'controller',
  'scheduler',
  'kubelet',
  'simulated-shim',
  'kube-proxy',
  'fabric',
  'dns',
  'prober',
  'flooder',
  'dashboard'
]
/** This is enough for the maximum number of pods in a cluster. */
const holderBudgetBytesMin = 4096 * mib
/** The memory that a thread needs in addition to the objects. */
const threadBaseBytes = 256 * mib
/**
 * The bytes of thread budget needed per byte of store quota. A thread is terminated at 70% of its budget, and holds two
 * copies of the objects and their history while it replaces its state. A shared thread holds the objects for the store,
 * the API server and the controllers.
 */
const budgetPerQuota = { each: 3.5, one: 7 } as const

/** The memory that the process needs in addition to the objects. */
const processBaseBytes = 1024 * mib
/** The bytes of process memory that each store member and each API server uses per byte of store quota. */
const memoryPerQuota = 1.25
const quotaBytesMin = 64 * mib

/**
 * These actors get a larger young generation. They have so much data in flight that each minor garbage collection would
 * otherwise copy much of it. The larger size makes a write a seventh cheaper.
 */
const allocationHeavyActors = ['apiserver', 'scheduler', 'dashboard']
/** Doubling the young generation makes an idle API server use 10 MB more. */
const youngBytes = { small: 12 << 20, large: 24 << 20 }

/**
 * These actors also get a larger young generation in large clusters, where a hundred or more kubelets share a thread.
 */
const allocationHeavyIfLarge = ['store', 'controller-manager', 'kubelet']
const smallNodesMax = 100

export function heapLimitsOf(config: ClusterConfig, actor: string): Partial<HeapLimits> {
  // With `threads: 'one'`, the store's thread also runs the API server and all controllers. Without nodes, they have
  // little to do.
  const isControlPlane = actor === 'store' && config.threads === 'one' && nodeCountOf(config) > 0
  const isLarge = isControlPlane || (config.runtime === 'simulated' && nodeCountOf(config) > smallNodesMax)
  const isAllocationHeavy = allocationHeavyActors.includes(actor) || (isLarge && allocationHeavyIfLarge.includes(actor))
  const budgetBytes =
    config.threadMemoryBytes ||
    (objectHolders.includes(actor) ? Math.max(holderBudgetBytesMin, neededBudgetOf(config)) : 0)
  return {
    ...(budgetBytes > 0 && { budgetBytes }),
    ...(isAllocationHeavy && { youngBytes: isLarge ? youngBytes.large : youngBytes.small })
  }
}

/**
 * Returns the requested store quota, or else the largest that fits in memory, up to the default. Throws if the
 * requested quota needs more than `threadMemoryBytes`.
 */
export function storeQuotaOf(config: ClusterConfig, memoryBytes: number): number {
  const { storeQuotaBytes, threadMemoryBytes, threads, stores, apiservers } = config
  if (storeQuotaBytes > 0 && threadMemoryBytes > 0 && threadMemoryBytes < neededBudgetOf(config))
    throw new Error(
      `--store-quota-bytes ${storeQuotaBytes} needs --thread-memory-bytes ${neededBudgetOf(config)} or more: raise it, or leave out one of the two`
    )
  if (storeQuotaBytes > 0) return storeQuotaBytes
  const inThread =
    threadMemoryBytes > 0 ? (threadMemoryBytes - threadBaseBytes) / budgetPerQuota[threads] : quotaBytesDefault
  const inProcess = Math.max(quotaBytesMin, (memoryBytes - processBaseBytes) / (memoryPerQuota * (stores + apiservers)))
  return Math.floor(Math.min(quotaBytesDefault, inThread, inProcess) / mib) * mib
}

const neededBudgetOf = ({ storeQuotaBytes, threads }: ClusterConfig): number =>
  Math.ceil(threadBaseBytes + budgetPerQuota[threads] * (storeQuotaBytes || quotaBytesDefault))
