// All workloads, by name.

import { auth } from './auth/auth.js'
import { kubernetes } from './cluster/kubernetes-workload.js'
import { lease } from './lease/lease.js'
import { kv } from './store/kv.js'
import { membership } from './store/membership.js'
import { txn } from './store/txn.js'
import { watch } from './store/watch.js'

export const workloads = { kv, txn, watch, membership, lease, auth, kubernetes } as const
export type WorkloadName = keyof typeof workloads

export const isWorkload = (name: string): name is WorkloadName => Object.hasOwn(workloads, name)
