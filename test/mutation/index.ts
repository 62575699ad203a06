// Lists all mutations. To add a group, create a file for it and add it to this list.

import type { Mutation } from './mutation.js'
import { actorMutations } from './mutations/actor.js'
import { apiMutations } from './mutations/api.js'
import { authMutations } from './mutations/auth.js'
import { controllerMutations } from './mutations/controllers.js'
import { diskMutations } from './mutations/disk.js'
import { managedKindMutations } from './mutations/disruptions-workloads-volumes-and-addresses.js'
import { kubeletMutations } from './mutations/kubelet.js'
import { leaseMutations } from './mutations/lease.js'
import { membershipMutations } from './mutations/membership.js'
import { mvccMutations } from './mutations/mvcc.js'
import { raftMutations } from './mutations/raft.js'
import { storeMutations } from './mutations/store.js'
import { watchMutations } from './mutations/watch.js'
import { logMutations } from './mutations/write-ahead-log.js'

export const mutations: readonly Mutation[] = [
  ...raftMutations,
  ...storeMutations,
  ...membershipMutations,
  ...logMutations,
  ...diskMutations,
  ...mvccMutations,
  ...watchMutations,
  ...leaseMutations,
  ...authMutations,
  ...apiMutations,
  ...controllerMutations,
  ...managedKindMutations,
  ...kubeletMutations,
  ...actorMutations
]
