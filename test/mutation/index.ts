// Lists all mutations. To add a group, create a file for it and add it to this list.

import type { Animal } from './animal.js'
import { actorAnimals } from './mutations/actor.js'
import { apiAnimals } from './mutations/api.js'
import { authAnimals } from './mutations/auth.js'
import { controllerAnimals } from './mutations/controllers.js'
import { diskAnimals } from './mutations/disk.js'
import { leaseAnimals } from './mutations/lease.js'
import { logAnimals } from './mutations/log.js'
import { managedKindAnimals } from './mutations/managed-kinds.js'
import { membershipAnimals } from './mutations/membership.js'
import { mvccAnimals } from './mutations/mvcc.js'
import { raftAnimals } from './mutations/raft.js'
import { storeAnimals } from './mutations/store.js'
import { watchAnimals } from './mutations/watch.js'

export const zoo: readonly Animal[] = [
  ...raftAnimals,
  ...storeAnimals,
  ...membershipAnimals,
  ...logAnimals,
  ...diskAnimals,
  ...mvccAnimals,
  ...watchAnimals,
  ...leaseAnimals,
  ...authAnimals,
  ...apiAnimals,
  ...controllerAnimals,
  ...managedKindAnimals,
  ...actorAnimals
]
