// Determines a container's user from its pod's spec and its image's USER, /etc/passwd and /etc/group. This follows
// containerd's oci.WithUser.

import type { ContainerConfig } from '../../kubernetes/kubelet/index.js'

export interface ContainerUser {
  readonly uid: number
  readonly gid: number
  /** All group IDs, starting with `gid`. */
  readonly groups: readonly number[]
}

export interface ImageUsers {
  /** The value of USER in the Dockerfile. */
  readonly user: string
  readonly passwd: string
  readonly group: string
}

/** Returns the user, or an error message. */
export function resolveUser(runAs: ContainerConfig['runAs'], image: ImageUsers): ContainerUser | string {
  const [imageUser = '', imageGroup = ''] = image.user.split(':')
  const user = String(runAs.uid ?? (imageUser || 0))
  const account = rowsOf(image.passwd).find(([name, , id]) => (isId(user) ? id : name) === user)
  const uid = isId(user) ? user : account?.[2]
  if (uid === undefined) return `unable to find user ${user}: no matching entries in passwd file`
  const groups = rowsOf(image.group)
  const group = String(
    runAs.gid ?? ((runAs.uid === undefined && imageGroup) || (isId(account?.[3] ?? '') ? account?.[3] : 0))
  )
  const gid = isId(group) ? group : groups.find(([name]) => name === group)?.[2]
  if (gid === undefined) return `unable to find group ${group}: no matching entries in group file`
  const isMember = ([, , , members = '']: readonly string[]): boolean =>
    members.split(',').includes(account?.[0] as string)
  const memberships = runAs.isStrict === true ? [] : groups.filter(isMember).map(([, , id]) => Number(id))
  return {
    uid: Number(uid),
    gid: Number(gid),
    groups: [...new Set([Number(gid), ...memberships, ...(runAs.groups ?? [])])]
  }
}

const isId = (text: string): boolean => /^\d+$/.test(text)

const rowsOf = (file: string): readonly (readonly string[])[] =>
  file
    .split('\n')
    .map(line => line.trim().split(':'))
    .filter(([, , id = '']) => isId(id))
