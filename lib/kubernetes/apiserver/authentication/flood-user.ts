// Builds the user of a flood's requests. It has the groups that upstream's authenticators give a user of that name, so
// flow control, admission and the audit log treat it as that user.
//
// It needs no role, because whoever may inject a fault already controls the cluster. The permission belongs to this
// very object, and not to a name or a group, so no credentials can claim it.

import { anonymous, authenticatedGroup, nodesGroup, serviceAccount, type User } from './user.js'

const cachedUsersMax = 256
const usersByName = new Map<string, User>()
const floodUsers = new WeakSet<User>()

export const isFloodUser = (user: User): boolean => floodUsers.has(user)

export function userOfFlood(name: string): User {
  const cached = usersByName.get(name)
  if (cached !== undefined) return cached
  const user = { name, groups: groupsOf(name) }
  if (usersByName.size >= cachedUsersMax) usersByName.clear()
  usersByName.set(name, user)
  floodUsers.add(user)
  return user
}

function groupsOf(name: string): readonly string[] {
  const [, namespace, account] = /^system:serviceaccount:([^:]+):([^:]+)$/.exec(name) ?? []
  if (namespace !== undefined && account !== undefined) return serviceAccount(namespace, account).groups
  if (name === anonymous.name) return anonymous.groups
  return name.startsWith('system:node:') ? [nodesGroup, authenticatedGroup] : [authenticatedGroup]
}
