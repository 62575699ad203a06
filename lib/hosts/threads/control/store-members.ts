// Handles the `kabuki store` commands that list and change the store's members.

import type { Failure, Outcome, Ref } from '../../../runtime/actor/index.js'
import type { Replacement, StoreMemberProtocol, StoreMembers, StoreReplacement } from '../../../store/member/index.js'
import type { ClusterActors } from '../read-only-cluster-views.js'

export interface MembersParams {
  readonly action: 'list' | 'add' | 'promote' | 'remove' | 'move-leader'
  readonly address?: string
  readonly isLearner?: boolean
}

/**
 * `add` lists the new members, or gives their number. With a number, existing learners are used first, and then new
 * members. The default is the number of voters in `remove`.
 */
export interface ReplaceParams {
  readonly add?: readonly string[] | number
  readonly remove: readonly string[]
}

/** The requested replacement (`wish`), and the result of its latest step or the reason why that step failed. */
export interface ReplacementProgress {
  readonly wish: Replacement
  readonly outcome: StoreReplacement | Failure
}

type MemberRef = Ref<StoreMemberProtocol>

const timeoutMs = 5_000
const retryMs = 50
const machinesMax = 100
const hints: Readonly<Record<string, string>> = {
  'member not found': '; `kabuki store members` lists them',
  'too many learners': '; promote or remove the existing one'
}

export async function changeMembers(cluster: ClusterActors, params: MembersParams): Promise<StoreMembers> {
  const members = await runMembersAction(cluster, params)
  retireRemoved(cluster, members)
  return members
}

/**
 * Records removed members as retired. A member that is removed while it is down cannot report that itself, so the
 * dashboard would keep showing it as missing.
 */
function retireRemoved({ runtime }: ClusterActors, { removed }: StoreMembers): void {
  runtime.archive?.retired(address => removed.includes(address), 'it was removed from the store')
}

async function runMembersAction(
  cluster: ClusterActors,
  { action, address, isLearner = false }: MembersParams
): Promise<StoreMembers> {
  const { runtime } = cluster
  const stores = runningStoreMembers(cluster)
  if (stores.length === 0) throw new Error('this cluster has no store of its own')
  const memberAddress =
    address ??
    (action === 'add'
      ? nextAddress(usedAddresses(cluster, await changeMembers(cluster, { action: 'list' })))
      : undefined)
  if (memberAddress === undefined && action !== 'list')
    throw new Error(`${action} which member? \`kabuki store members\` lists them`)
  const member = { address: memberAddress as string }
  switch (action) {
    case 'list':
      return askLeader(cluster, (to, leftMs) => runtime.call(to, leftMs, 'members'))
    case 'add':
      return askLeader(cluster, (to, leftMs) => runtime.call(to, leftMs, 'addMember', { ...member, isLearner }))
    case 'promote':
      return askLeader(cluster, (to, leftMs) => runtime.call(to, leftMs, 'promoteMember', member))
    case 'remove':
      return askLeader(cluster, (to, leftMs) => runtime.call(to, leftMs, 'removeMember', member))
    case 'move-leader':
      await askLeader(cluster, (to, leftMs) => runtime.call(to, leftMs, 'transferLeadership', { to: member.address }))
      return askLeader(cluster, (_, leftMs) => runtime.call(member.address as string as MemberRef, leftMs, 'members'))
  }
}

/**
 * Advances a replacement by one step. The caller calls this repeatedly, and each result says what the replacement is
 * waiting for.
 */
export async function replaceMembers(
  cluster: ClusterActors,
  { add, remove }: ReplaceParams
): Promise<ReplacementProgress> {
  const stores = runningStoreMembers(cluster)
  if (stores.length === 0) throw new Error('this cluster has no store of its own')
  const wish = { add: typeof add === 'object' ? add : await chooseNewMembers(cluster, add, remove), remove }
  const outcome = await cluster.runtime.call(leaderOf(cluster, stores), timeoutMs, 'replaceMembers', wish)
  if (outcome.ok) retireRemoved(cluster, outcome.value)
  return { wish, outcome: outcome.ok ? outcome.value : outcome.error }
}

async function chooseNewMembers(
  cluster: ClusterActors,
  requestedCount: number | undefined,
  remove: readonly string[]
): Promise<string[]> {
  const listed = await changeMembers(cluster, { action: 'list' })
  const { members } = listed
  const learners = members.filter(({ isLearner }) => isLearner).map(({ address }) => address)
  const count =
    requestedCount ?? members.filter(({ address, isLearner }) => !isLearner && remove.includes(address)).length
  const newMembers = learners.slice(0, count)
  while (newMembers.length < count) newMembers.push(nextAddress([...usedAddresses(cluster, listed), ...newMembers]))
  return newMembers
}

function leaderOf({ runtime }: ClusterActors, stores: readonly string[]): MemberRef {
  const leader = stores.find(store => runtime.facts.of(store)?.role === 'leader') ?? stores[0]
  return leader as string as MemberRef
}

/**
 * Sends a request to the leader, and retries while there is none, for example after the leader was removed. A request
 * is retried only if it definitely had no effect.
 */
async function askLeader<V>(
  cluster: ClusterActors,
  ask: (to: MemberRef, leftMs: number) => Promise<Outcome<V>>
): Promise<V> {
  const deadlineMs = performance.now() + timeoutMs
  for (;;) {
    const outcome = await ask(
      leaderOf(cluster, runningStoreMembers(cluster)),
      Math.max(1, deadlineMs - performance.now())
    )
    if (outcome.ok) return outcome.value
    const { code, detail, definite } = outcome.error
    const isTransient = definite && (code === 'no leader' || code === 'unreachable')
    if (!isTransient || performance.now() + retryMs >= deadlineMs)
      throw new Error(`${code}: ${detail}${hints[code] ?? ''}`)
    await new Promise(resolve => setTimeout(resolve, retryMs))
  }
}

/** Returns the addresses of the running store members, including any that were added after the cluster started. */
export const runningStoreMembers = ({ runtime }: ClusterActors): string[] =>
  storeAddresses.filter(address => runtime.threadOf(address) !== undefined)

/** This list is built once, because a starting cluster scans it at every readiness check. */
const storeAddresses = Array.from({ length: machinesMax }, (_, at) => `control-${at}/store`)

/** Returns all addresses that were ever used. The store rejects a new member that has the address of a removed one. */
const usedAddresses = (cluster: ClusterActors, { members, removed }: StoreMembers): string[] => [
  ...runningStoreMembers(cluster),
  ...members.map(({ address }) => address),
  ...removed
]

function nextAddress(used: readonly string[]): string {
  const numbers = used.map(store => Number(/^control-(\d+)\//.exec(store)?.[1] ?? 0))
  return `control-${Math.max(...numbers) + 1}/store`
}
