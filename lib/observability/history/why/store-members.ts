// Finds out from the decisions of the store's leaders which members were added or removed. That covers every client,
// such as etcdctl, and leaves out the requests that failed.

import type { ComponentState } from './components.js'
import { type Change, type History, isWrite } from './history.js'
import { actorOf, machineOf } from './names.js'

interface MemberChange {
  readonly address: string
  readonly verb: 'added' | 'removed' | 'demoted'
  readonly record: Change
}

/** This matches the clauses of lib/store/member/consensus/membership-history.ts. */
const clausePattern = /\b(added|removed|demoted) (\S+(?: and \S+)*?) (?:to|from) the (?:voters|learners)/g

/** Returns the changes oldest first. */
export function memberChangesOf(history: History): MemberChange[] {
  return history.changesOf('store members').flatMap(record => {
    const clauses = isWrite(record) ? [] : [...record.entry.action.matchAll(clausePattern)]
    return clauses.flatMap(([, verb, names = '']) =>
      names.split(' and ').map(address => ({ address, verb: verb as MemberChange['verb'], record }))
    )
  })
}

export function removedMembersOf(history: History): string[] {
  const lastVerbs = new Map(memberChangesOf(history).map(({ address, verb }) => [address, verb]))
  return [...lastVerbs].filter(([, verb]) => verb === 'removed').map(([address]) => address)
}

/** A member takes the etcd API on its machine with it. */
export function withoutRemovedMembers(history: History, components: readonly ComponentState[]): ComponentState[] {
  const removed = removedMembersOf(history)
  const memberOf = (address: string): string => (actorOf(address) === 'etcd' ? `${machineOf(address)}/store` : address)
  return components.filter(({ address }) => !removed.includes(memberOf(address)))
}

/** Returns the components with the members that the store had at the end of `earlier`, a prefix of the history. */
export function withEarlierMembers(
  history: History,
  earlier: History,
  components: readonly ComponentState[]
): ComponentState[] {
  const changes = memberChangesOf(history)
  const laterChanges = changes.slice(memberChangesOf(earlier).length)
  const isNew = (address: string): boolean => {
    const first = changes.find(change => change.address === address)
    return first?.verb === 'added' && laterChanges.includes(first)
  }
  const listed = new Set(components.map(({ address }) => address))
  const unlisted = new Set(laterChanges.map(({ address }) => address).filter(address => !listed.has(address)))
  const restored = [...unlisted].map(
    address => ({ address, actor: 'store', state: 'running', isLeader: false }) as const
  )
  return [...components, ...restored].filter(({ address }) => !isNew(address))
}
