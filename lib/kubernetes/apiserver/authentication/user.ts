// Defines the user of a request, and the well-known users and groups of every cluster.

export interface User {
  readonly name: string
  readonly groups: readonly string[]
  readonly uid?: string
  readonly extra?: Readonly<Record<string, readonly string[]>>
}

/** Converts a user to the API's UserInfo format. */
export const userInfoOf = ({ name, uid, groups, extra }: User): object => ({
  username: name,
  ...(uid === undefined ? {} : { uid }),
  groups,
  ...(extra === undefined ? {} : { extra })
})

export const authenticatedGroup = 'system:authenticated'
export const unauthenticatedGroup = 'system:unauthenticated'
export const anonymous: User = { name: 'system:anonymous', groups: [unauthenticatedGroup] }
export const mastersGroup = 'system:masters'
export const nodesGroup = 'system:nodes'

export const serviceAccount = (namespace: string, name: string): User => ({
  name: `system:serviceaccount:${namespace}:${name}`,
  groups: ['system:serviceaccounts', `system:serviceaccounts:${namespace}`, authenticatedGroup]
})

/** A line of upstream's --token-auth-file. */
export interface StaticToken {
  readonly token: string
  readonly user: User
}
