// The record of a cluster and its members in etcd, and the pure rules that decide whether a process may join.
//
// Until its keys are exported, a cluster has one member. A process that starts while that member is down replaces it
// with a new CA, so `--ephemeral` and a lost data directory work on an old prefix. After the export, only processes
// with the keys may join.

import { upgradeError } from '../../../kubernetes/feature-gates/index.js'
import { membersMax } from '../../../kubernetes/network/index.js'
import { getOwn } from '../../../runtime/std/index.js'

/** The format version of the record, the keys file, and everything else that members share. */
export const recordFormat = 1

export interface ClusterRecord {
  readonly format: number
  readonly id: string
  /** The digest of the public key of the cluster's CA. */
  readonly authority: string
  /** True once the cluster's keys have been exported. */
  readonly isShared: boolean
  readonly settings: SharedSettings
  /** The reason why the cluster cannot have a second member, if there is one. */
  readonly aloneBecause?: string | undefined
  readonly members: readonly ClusterMember[]
}

/** The settings that all members must agree on. Each key is the setting's name as it appears in error messages. */
export interface SharedSettings {
  /** Settings that cannot change while the cluster has several members, because objects and tokens depend on them. */
  readonly fixed: Readonly<Record<string, string>>
  /** Settings that a member may change while no other member is running. */
  readonly agreed: Readonly<Record<string, string>>
}

export interface ClusterMember {
  readonly number: number
  /** The ID of the member's data directory. */
  readonly id: string
  readonly host: string
  /** The advertised address. It is absent if the member serves only its own machine. */
  readonly address?: string | undefined
  readonly port: number
  readonly kubernetesMinor: number
  /** An ephemeral member never restarts. After it exits, the next new member takes over its number and its nodes. */
  readonly isEphemeral: boolean
  /** Set while the member is being removed and its nodes are being deleted. */
  readonly isRemoved?: true
  /**
   * The digests of the encryption keys for each resource. The member writes with the first key, and '' means no
   * encryption. This is absent if the member reloads its encryption file at run time.
   */
  readonly encryption?: Readonly<Record<string, readonly string[]>> | undefined
}

export interface JoinCandidate extends Pick<ClusterRecord, 'settings' | 'aloneBecause'> {
  readonly member: Omit<ClusterMember, 'number'>
  /** The digest of the candidate's CA, or '' if it has no CA yet. */
  readonly authority: string
  /** The ID of the cluster whose exported keys the candidate has. */
  readonly keysOf: string | undefined
  /** The ID of the cluster that the candidate's data directory has joined before. */
  readonly memberOf: string | undefined
}

export interface MembershipState {
  readonly record: ClusterRecord | undefined
  /** The member numbers of the running members. */
  readonly running: ReadonlySet<number>
}

export interface JoinResult {
  readonly record: ClusterRecord
  readonly number: number
}

export const clockMovedReason = "its clock was advanced or scaled, but members must use their machines' clocks"
/** One of the fixed settings. The value '' means loopback addresses. */
export const servicesSetting = '--service-cluster-ip-range'
const wrongClusterAdvice = 'correct --etcd-servers and --etcd-prefix, or choose another --data-dir'
const joinAdvice =
  'run `kabuki member keys FILE` on a member, and start with --member-keys FILE and a new data directory'

/** Returns the record with the candidate added, or a message that explains why it cannot join and what to do. */
export function admitMember({ record, running }: MembershipState, candidate: JoinCandidate): JoinResult | string {
  const { keysOf, memberOf, authority } = candidate
  if (record === undefined)
    return keysOf === undefined
      ? singleMemberCluster(memberOf ?? candidate.member.id, candidate)
      : `no cluster is stored there, but the keys belong to cluster ${keysOf}: ${wrongClusterAdvice}`
  const expectedClusterId = keysOf ?? (authority === record.authority ? undefined : memberOf)
  if (expectedClusterId !== undefined && expectedClusterId !== record.id)
    return `cluster ${record.id} is stored there, but the ${keysOf === undefined ? 'data directory belongs' : 'keys belong'} to cluster ${expectedClusterId}: ${wrongClusterAdvice}`
  const ownEntry = record.members.find(({ id }) => id === candidate.member.id)
  if (ownEntry !== undefined && running.has(ownEntry.number))
    return `${describeMember(ownEntry)} is already running from a copy of this data directory: stop it first. To add a member, ${joinAdvice}`
  if (candidate.member.address !== undefined && record.settings.fixed[servicesSetting] === '')
    return `the Services of cluster ${record.id} have permanent loopback addresses, which other machines cannot reach: leave out --advertise-address, or choose another --etcd-prefix`
  const versionError = checkVersion(record, running, candidate)
  if (versionError !== undefined) return versionError
  if (record.isShared)
    return authority === record.authority
      ? join(record, running, candidate, ownEntry)
      : `cluster ${record.id} has a different CA. To join it, ${joinAdvice}`
  const runningMember = record.members.find(({ number }) => running.has(number))
  if (runningMember !== undefined)
    return `cluster ${record.id} runs there, on ${formatLocation(runningMember)}, and has not exported its keys. To join it, ${joinAdvice}; for a cluster of your own, choose another --etcd-prefix`
  return singleMemberCluster(record.id, candidate)
}

/**
 * Returns an error message if the candidate's Kubernetes version is incompatible. All running members must serve the
 * same version, and the stored data has the newest version that any member has served.
 */
function checkVersion(
  { id, members }: ClusterRecord,
  running: MembershipState['running'],
  { member }: JoinCandidate
): string | undefined {
  const requestedVersion = `1.${member.kubernetesMinor}`
  const other = members.find(entry => running.has(entry.number) && entry.kubernetesMinor !== member.kubernetesMinor)
  if (other !== undefined)
    return `${describeMember(other)} serves Kubernetes 1.${other.kubernetesMinor}, and this kabuki ${requestedVersion}: start it with --kubernetes-version 1.${other.kubernetesMinor}. To upgrade, stop all members, and start each with the next version`
  const rejection =
    members.length === 0
      ? undefined
      : upgradeError(`1.${Math.max(...members.map(entry => entry.kubernetesMinor))}`, requestedVersion)
  return rejection && `cluster ${id} ${rejection}`
}

function singleMemberCluster(id: string, { authority, settings, aloneBecause, member }: JoinCandidate): JoinResult {
  return {
    record: {
      format: recordFormat,
      id,
      authority,
      isShared: false,
      settings,
      aloneBecause,
      members: [{ ...member, number: 0 }]
    },
    number: 0
  }
}

function join(
  record: ClusterRecord,
  running: MembershipState['running'],
  candidate: JoinCandidate,
  ownEntry: ClusterMember | undefined
): JoinResult | string {
  if (ownEntry === undefined ? candidate.memberOf === record.id : ownEntry.isRemoved === true)
    return `this data directory was removed from cluster ${record.id}. To join again, ${joinAdvice}`
  const others = otherMembers({ record, running }, candidate.member.id)
  const canChangeSettings =
    others.length === 0 && ownEntry !== undefined && (candidate.aloneBecause ?? clockMovedReason) === clockMovedReason
  const problem = canChangeSettings
    ? undefined
    : checkCompatibility(record, running, candidate, others, ownEntry === undefined)
  if (problem !== undefined) return problem
  const number =
    ownEntry?.number ??
    Array.from({ length: membersMax }, (_, at) => at).find(at => !others.some(({ number }) => number === at))
  if (number === undefined)
    return `a cluster has at most ${membersMax} members: \`kabuki member remove\` frees the number of one that is gone`
  const members = [...record.members.filter(entry => entry.number !== number), { ...candidate.member, number }].sort(
    (a, b) => a.number - b.number
  )
  return { record: { ...record, settings: candidate.settings, aloneBecause: candidate.aloneBecause, members }, number }
}

/** Returns the other members that are running, may restart, or are still being removed. */
export const otherMembers = ({ record, running }: MembershipState, id: string): readonly ClusterMember[] =>
  (record?.members ?? []).filter(
    entry => entry.id !== id && (running.has(entry.number) || !entry.isEphemeral || entry.isRemoved === true)
  )

function checkCompatibility(
  record: ClusterRecord,
  running: MembershipState['running'],
  candidate: JoinCandidate,
  others: readonly ClusterMember[],
  isNew: boolean
): string | undefined {
  const { member, settings, aloneBecause } = candidate
  if (aloneBecause !== undefined) return `this kabuki cannot be one of several members: ${aloneBecause}`
  if (isNew && record.aloneBecause !== undefined)
    return `cluster ${record.id} cannot have a second member: ${record.aloneBecause}`
  const fixed = formatDifferences(record.settings.fixed, settings.fixed)
  if (fixed !== '') return `all members must agree on ${fixed}`
  const peers = isNew ? others : others.filter(({ number }) => running.has(number))
  const agreed = peers.length === 0 && !isNew ? '' : formatDifferences(record.settings.agreed, settings.agreed)
  if (agreed !== '')
    return `all members must agree on ${agreed}. To change that, stop all of them, and start each with the new setting`
  for (const other of peers) {
    if (member.address === undefined && other.host !== member.host)
      return `${describeMember(other)} is another machine, which cannot reach this one: start every member with --advertise-address`
    const resource = findUnreadableResource(member, other) ?? findUnreadableResource(other, member)
    if (resource !== undefined)
      return `this kabuki and ${describeMember(other)} could not read each other's ${resource}: the --encryption-provider-config of each must have the key that the other writes with`
  }
  return undefined
}

function formatDifferences(theirs: SharedSettings['fixed'], ours: SharedSettings['fixed']): string {
  const names = Object.keys(ours).filter(name => name in theirs && theirs[name] !== ours[name])
  return names
    .map(name => `${name}: the cluster has ${theirs[name] || 'none'}, this kabuki ${ours[name] || 'none'}`)
    .join('; ')
}

function findUnreadableResource(
  { encryption: reader }: Pick<ClusterMember, 'encryption'>,
  { encryption: writer }: Pick<ClusterMember, 'encryption'>
): string | undefined {
  if (reader === undefined || writer === undefined) return undefined
  return Object.keys({ ...reader, ...writer }).find(
    resource => !(getOwn(reader, resource) ?? ['']).includes(getOwn(writer, resource)?.[0] ?? '')
  )
}

/** Parses the record, or returns an error message. */
export function parseClusterRecord(text: string): ClusterRecord | string {
  const damaged =
    'its record of the cluster is damaged, or was not written by kabuki: restore etcd, or choose another --etcd-prefix'
  let parsed: Partial<ClusterRecord> | null
  try {
    parsed = JSON.parse(text)
  } catch {
    return damaged
  }
  if (typeof parsed?.format !== 'number') return damaged
  if (parsed.format !== recordFormat)
    return `the cluster there has format ${parsed.format}, and this kabuki reads format ${recordFormat}: install the version of kabuki that its members run`
  const { id, authority, settings, members } = parsed
  const isComplete =
    typeof id === 'string' &&
    typeof authority === 'string' &&
    settings?.fixed &&
    settings.agreed &&
    Array.isArray(members)
  return isComplete && members.every(member => Number.isInteger(member?.number)) ? (parsed as ClusterRecord) : damaged
}

const formatLocation = ({ host, address = '127.0.0.1', port }: ClusterMember): string => `${host} (${address}:${port})`
export const describeMember = (member: ClusterMember): string => `member ${member.number} on ${formatLocation(member)}`
