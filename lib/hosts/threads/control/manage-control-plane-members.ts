// Handles `kabuki member keys`, `list` and `remove`.

import { isKabukiNodeName, memberOf } from '../../../kubernetes/names/index.js'
import type { Membership } from '../members/membership.js'
import type { ClusterInfo } from '../read-only-cluster-views.js'
import { callApi, requireSuccess } from '../root-api-client.js'
import { deletePods, type ListResponse } from './add-remove-nodes.js'

export interface MemberRemoved {
  readonly number: number
  readonly nodes: number
  readonly done: string
}

const parallelDeletesMax = 16

export function membershipOf({ membership }: ClusterInfo): Membership {
  if (membership !== undefined) return membership
  throw new Error('only a cluster on an external etcd has members: start one with `kabuki up --etcd-servers`')
}

export async function removeMember(
  cluster: ClusterInfo,
  { number }: { readonly number: number }
): Promise<MemberRemoved> {
  const errorPrefix = `member ${number} cannot start any more, but some of its nodes remain: run \`kabuki member remove ${number}\` again`
  let nodes = 0
  await membershipOf(cluster).remove(number, async () => {
    const { items = [] } = requireSuccess(await callApi<ListResponse>(cluster, 'GET', '/api/v1/nodes'), errorPrefix)
    const names = items
      .map(({ metadata }) => metadata.name)
      .filter(name => memberOf(name) === number && isKabukiNodeName(name))
    nodes = names.length
    const deleteEach = async (): Promise<void> => {
      for (let name = names.pop(); name !== undefined; name = names.pop()) {
        requireSuccess(await callApi(cluster, 'DELETE', `/api/v1/nodes/${name}`), errorPrefix)
        await deletePods(cluster, name)
      }
    }
    await Promise.all(Array.from({ length: parallelDeletesMax }, deleteEach))
  })
  return {
    number,
    nodes,
    done: `removed member ${number}${nodes === 0 ? '' : `, with its ${nodes === 1 ? 'node' : `${nodes} nodes`}`}`
  }
}
