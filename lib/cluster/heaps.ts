// Chooses the heap limits of a thread from the actor that it runs. The limits match the store's quota, so the store rejects writes before a
// thread runs out of memory.

import type { HeapLimits } from '../runtime/threads/index.js'
import { quotaBytesDefault } from '../store/member/index.js'
import type { ClusterShape } from '../topology/index.js'

const mib = 2 ** 20

/** These may hold every object, or every object of a kind. */
const keepers = [
  'store',
  'apiserver',
  'controller-manager',
  'controller',
  'scheduler',
  'kubelet',
  'kube-proxy',
  'dns',
  'prober',
  'dashboard'
]
/** The most pods that a cluster may have fit into this. */
const keeperBudgetBytesMin = 4096 * mib
/** What a thread needs beside the objects. */
const threadBaseBytes = 256 * mib
/**
 * A thread's budget for each byte of the quota. A thread is ended at seven tenths of its budget, and holds the objects twice while it
 * replaces its state, with their history. A shared thread holds them for the store, the API server and the controllers.
 */
const budgetPerQuota = { each: 3.5, one: 7 } as const

/** What the process needs beside the objects. */
const processBaseBytes = 1024 * mib
/** What each store member and each API server takes of the process's memory for each byte of the quota. */
const memoryPerQuota = 1.25
const quotaBytesMin = 64 * mib

/** They have so much in their hands at once that they would copy a good part of it at each collection: a write costs a seventh less. */
const busy = ['apiserver', 'scheduler', 'dashboard']
/** With twice as much, an idle API server keeps 10 MB more. */
const youngBytes = { small: 12 << 20, large: 24 << 20 }

/** So have these, where a hundred kubelets and more share a thread. */
const busyIfLarge = ['store', 'controller-manager', 'kubelet']
const smallNodesMax = 100

export function heapLimitsOf(shape: ClusterShape, actor: string): Partial<HeapLimits> {
  const isLarge = shape.runtime === 'simulated' && shape.nodes > smallNodesMax
  const isBusy = busy.includes(actor) || (isLarge && busyIfLarge.includes(actor))
  const budgetBytes = shape.threadMemoryBytes || (keepers.includes(actor) ? Math.max(keeperBudgetBytesMin, neededBudgetOf(shape)) : 0)
  return {
    ...(budgetBytes > 0 && { budgetBytes }),
    ...(isBusy && { youngBytes: isLarge ? youngBytes.large : youngBytes.small })
  }
}

/** Returns the quota that was asked for, or else the largest that fits, up to the default. Throws an Error if it does not fit the budget. */
export function storeQuotaOf(shape: ClusterShape, memoryBytes: number): number {
  const { storeQuotaBytes, threadMemoryBytes, threads, stores, apiservers } = shape
  if (storeQuotaBytes > 0 && threadMemoryBytes > 0 && threadMemoryBytes < neededBudgetOf(shape))
    throw new Error(
      `--store-quota-bytes ${storeQuotaBytes} needs --thread-memory-bytes ${neededBudgetOf(shape)} or more: raise it, or leave out one of the two`
    )
  if (storeQuotaBytes > 0) return storeQuotaBytes
  const inThread = threadMemoryBytes > 0 ? (threadMemoryBytes - threadBaseBytes) / budgetPerQuota[threads] : quotaBytesDefault
  const inProcess = Math.max(quotaBytesMin, (memoryBytes - processBaseBytes) / (memoryPerQuota * (stores + apiservers)))
  return Math.floor(Math.min(quotaBytesDefault, inThread, inProcess) / mib) * mib
}

const neededBudgetOf = ({ storeQuotaBytes, threads }: ClusterShape): number =>
  Math.ceil(threadBaseBytes + budgetPerQuota[threads] * (storeQuotaBytes || quotaBytesDefault))
