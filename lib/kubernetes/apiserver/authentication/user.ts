// User: who asks, and the users and groups that every cluster has.

export interface User {
  readonly name: string
  readonly groups: readonly string[]
  readonly uid?: string
  readonly extra?: Readonly<Record<string, readonly string[]>>
}

/** As reviews show it. */
export const userInfoOf = ({ name, uid, groups, extra }: User): object => ({
  username: name,
  ...(uid === undefined ? {} : { uid }),
  groups,
  ...(extra === undefined ? {} : { extra })
})

export const authenticated = 'system:authenticated'
export const unauthenticated = 'system:unauthenticated'
export const anonymous: User = { name: 'system:anonymous', groups: [unauthenticated] }
export const mastersGroup = 'system:masters'
export const nodesGroup = 'system:nodes'

export const serviceAccount = (namespace: string, name: string): User => ({
  name: `system:serviceaccount:${namespace}:${name}`,
  groups: ['system:serviceaccounts', `system:serviceaccounts:${namespace}`, authenticated]
})
