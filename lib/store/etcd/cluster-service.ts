// Implements etcd's Cluster service: MemberList, MemberAdd, MemberRemove, MemberPromote and MemberUpdate.

import type { GrpcCall } from '../../io/grpc/index.js'
import { grpcCodes } from '../../io/grpc/index.js'
import type { StoreMembers } from '../member/index.js'
import { addressOfPeerUrl, machineOfStore, peerUrlOf } from './cluster-and-member-ids.js'
import { etcdErrors } from './errors.js'
import type { Gateway } from './gateway.js'
import type { MemberMessage } from './messages.js'
import { RpcError, toRpcError, type UnaryHandler } from './method-handler.js'

const unknownMember = new RpcError(etcdErrors.memberNotFound)

export const clusterService: Readonly<Record<string, UnaryHandler>> = {
  *MemberList(gateway, _request: object, call) {
    const response = yield* gateway.ask(call, 'read', 'members')
    return response.ok
      ? { header: headerOf(gateway, response.value), members: membersOf(gateway, response.value) }
      : toRpcError(response.error)
  },
  *MemberAdd(gateway, { peerURLs, isLearner }: { peerURLs: readonly string[]; isLearner: boolean }, call) {
    const [url] = peerURLs
    const address = url === undefined || peerURLs.length > 1 ? undefined : addressOfPeerUrl(url)
    if (address === undefined) return new RpcError(etcdErrors.badUrls)
    const response = yield* gateway.ask(call, 'write', 'addMember', { address, isLearner })
    if (!response.ok) return toRpcError(response.error)
    const members = membersOf(gateway, response.value)
    const ID = gateway.idOf(address)
    return { header: headerOf(gateway, response.value), member: members.find(member => member.ID === ID), members }
  },
  MemberRemove: (gateway, { ID }: { ID: bigint }, call) => changeMember(gateway, call, ID, 'removeMember'),
  MemberPromote: (gateway, { ID }: { ID: bigint }, call) => changeMember(gateway, call, ID, 'promoteMember'),
  *MemberUpdate(gateway, { ID, peerURLs }: { ID: bigint; peerURLs: readonly string[] }, call) {
    const authorized = yield* gateway.ask(call, 'read', 'admit', { need: 'root' })
    if (!authorized.ok) return toRpcError(authorized.error)
    const response = yield* gateway.ask(call, 'read', 'members')
    if (!response.ok) return toRpcError(response.error)
    const address = findMemberAddress(gateway, response.value, ID)
    if (address === undefined) return unknownMember
    // A member's peer URL is derived from its name, which never changes.
    if (peerURLs.length === 1 && peerURLs[0] === peerUrlOf(address))
      return { header: headerOf(gateway, response.value), members: membersOf(gateway, response.value) }
    return new RpcError({
      code: grpcCodes.unimplemented,
      text: `the peer URL of ${machineOfStore(address)} is ${peerUrlOf(address)} and does not change`
    })
  }
}

function* changeMember(gateway: Gateway, call: GrpcCall, ID: bigint, type: 'removeMember' | 'promoteMember') {
  const authorized = yield* gateway.ask(call, 'read', 'admit', { need: 'root' })
  if (!authorized.ok) return toRpcError(authorized.error)
  const current = yield* gateway.ask(call, 'read', 'members')
  if (!current.ok) return toRpcError(current.error)
  const address = findMemberAddress(gateway, current.value, ID)
  if (address === undefined) return unknownMember
  const response = yield* gateway.ask(call, 'write', type, { address })
  if (!response.ok) return toRpcError(response.error)
  return { header: headerOf(gateway, response.value), members: membersOf(gateway, response.value) }
}

/** Returns the address of the member with this ID, or undefined if no current member has it. */
export const findMemberAddress = (gateway: Gateway, { members }: StoreMembers, ID: bigint): string | undefined =>
  members.find(({ address }) => gateway.idOf(address) === ID)?.address

const headerOf = (gateway: Gateway, { revision }: StoreMembers) => gateway.header(revision ?? gateway.lastKnownRevision)

/** As in etcd, a member that has never started has no name and no client URLs. */
const membersOf = (gateway: Gateway, { members }: StoreMembers): MemberMessage[] =>
  members.map(({ address, isLearner, isStarted }) => ({
    ID: gateway.idOf(address),
    name: isStarted ? machineOfStore(address) : '',
    peerURLs: [peerUrlOf(address)],
    clientURLs: isStarted ? gateway.options.clientUrlsOf(address) : [],
    isLearner
  }))
