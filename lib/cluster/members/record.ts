// The record of a cluster and its members in etcd, and the pure rules that decide whether a process may join.
//
// Until its keys are exported, a cluster has one member. A process that starts while that member is down replaces it with a new CA, so
// `--ephemeral` and a lost data directory work on an old prefix. After the export, only processes with the keys may join.

import { upgradeRefusal } from '../../kubernetes/gates/index.js'
import { membersMax } from '../../kubernetes/network/index.js'
import { getOwn } from '../../runtime/std/index.js'

/** The format version of the record, the keys file, and everything else that members share. */
export const recordFormat = 1

export interface ClusterRecord {
  readonly format: number
  readonly id: string
  /** The digest of the public key of the cluster's CA. */
  readonly authority: string
  /** True once the cluster's keys have been exported. */
  readonly isShared: boolean
  readonly settings: Settings
  /** The reason why the cluster cannot have a second member, if there is one. */
  readonly aloneBecause?: string | undefined
  readonly members: readonly Member[]
}

/** The settings that all members must agree on. Each key is the setting's name as it appears in error messages. */
export interface Settings {
  /** Settings that cannot change while the cluster has several members, because objects and tokens depend on them. */
  readonly fixed: Readonly<Record<string, string>>
  /** Settings that a member may change while no other member is running. */
  readonly agreed: Readonly<Record<string, string>>
}

export interface Member {
  readonly number: number
  /** The ID of its data directory. */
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

export interface Candidate extends Pick<ClusterRecord, 'settings' | 'aloneBecause'> {
  readonly member: Omit<Member, 'number'>
  /** The digest of the candidate's CA, or '' if it has no CA yet. */
  readonly authority: string
  /** The ID of the cluster whose exported keys the candidate has. */
  readonly keysOf: string | undefined
  /** The ID of the cluster that the candidate's data directory has joined before. */
  readonly memberOf: string | undefined
}

export interface Found {
  readonly record: ClusterRecord | undefined
  /** The member numbers of the running members. */
  readonly running: ReadonlySet<number>
}

export interface Admitted {
  readonly record: ClusterRecord
  readonly number: number
}

export const clockWasMoved = "its clock was advanced or scaled, but members must use their machines' clocks"
/** One of the fixed settings. The value '' means loopback addresses. */
export const servicesSetting = '--service-cluster-ip-range'
const elsewhere = 'correct --etcd-servers and --etcd-prefix, or choose another --data-dir'
const howToJoin = 'run `kabuki member keys FILE` on a member, and start with --member-keys FILE and a new data directory'

/** Returns the record with the candidate added, or a message that explains why it cannot join and what to do. */
export function admit({ record, running }: Found, candidate: Candidate): Admitted | string {
  const { keysOf, memberOf, authority } = candidate
  if (record === undefined)
    return keysOf === undefined
      ? alone(memberOf ?? candidate.member.id, candidate)
      : `no cluster is stored there, but the keys belong to cluster ${keysOf}: ${elsewhere}`
  const known = keysOf ?? (authority === record.authority ? undefined : memberOf)
  if (known !== undefined && known !== record.id)
    return `cluster ${record.id} is stored there, but the ${keysOf === undefined ? 'data directory belongs' : 'keys belong'} to cluster ${known}: ${elsewhere}`
  const own = record.members.find(({ id }) => id === candidate.member.id)
  if (own !== undefined && running.has(own.number))
    return `${titleOf(own)} is already running from a copy of this data directory: stop it first. To add a member, ${howToJoin}`
  if (candidate.member.address !== undefined && record.settings.fixed[servicesSetting] === '')
    return `the Services of cluster ${record.id} have permanent loopback addresses, which other machines cannot reach: leave out --advertise-address, or choose another --etcd-prefix`
  const ofVersion = versionMisfit(record, running, candidate)
  if (ofVersion !== undefined) return ofVersion
  if (record.isShared)
    return authority === record.authority
      ? join(record, running, candidate, own)
      : `cluster ${record.id} has a different CA. To join it, ${howToJoin}`
  const runner = record.members.find(({ number }) => running.has(number))
  if (runner !== undefined)
    return `cluster ${record.id} runs there, on ${placeOf(runner)}, and has not exported its keys. To join it, ${howToJoin}; for a cluster of your own, choose another --etcd-prefix`
  return alone(record.id, candidate)
}

/**
 * Returns an error message if the candidate's Kubernetes version is incompatible. All running members must serve the
 * same version, and the stored data has the newest version that any member has served.
 */
function versionMisfit({ id, members }: ClusterRecord, running: Found['running'], { member }: Candidate): string | undefined {
  const wanted = `1.${member.kubernetesMinor}`
  const other = members.find(one => running.has(one.number) && one.kubernetesMinor !== member.kubernetesMinor)
  if (other !== undefined)
    return `${titleOf(other)} serves Kubernetes 1.${other.kubernetesMinor}, and this kabuki ${wanted}: start it with --kubernetes-version 1.${other.kubernetesMinor}. To upgrade, stop all members, and start each with the next version`
  const refusal = members.length === 0 ? undefined : upgradeRefusal(`1.${Math.max(...members.map(one => one.kubernetesMinor))}`, wanted)
  return refusal && `cluster ${id} ${refusal}`
}

function alone(id: string, { authority, settings, aloneBecause, member }: Candidate): Admitted {
  return {
    record: { format: recordFormat, id, authority, isShared: false, settings, aloneBecause, members: [{ ...member, number: 0 }] },
    number: 0
  }
}

function join(record: ClusterRecord, running: Found['running'], candidate: Candidate, own: Member | undefined): Admitted | string {
  if (own === undefined ? candidate.memberOf === record.id : own.isRemoved === true)
    return `this data directory was removed from cluster ${record.id}. To join again, ${howToJoin}`
  const others = othersOf({ record, running }, candidate.member.id)
  const isFree = others.length === 0 && own !== undefined && (candidate.aloneBecause ?? clockWasMoved) === clockWasMoved
  const misfit = isFree ? undefined : misfitOf(record, running, candidate, others, own === undefined)
  if (misfit !== undefined) return misfit
  const number = own?.number ?? Array.from({ length: membersMax }, (_, at) => at).find(at => !others.some(({ number }) => number === at))
  if (number === undefined)
    return `a cluster has at most ${membersMax} members: \`kabuki member remove\` frees the number of one that is gone`
  const members = [...record.members.filter(one => one.number !== number), { ...candidate.member, number }].sort(
    (a, b) => a.number - b.number
  )
  return { record: { ...record, settings: candidate.settings, aloneBecause: candidate.aloneBecause, members }, number }
}

/** Returns the other members that are running, may restart, or are still being removed. */
export const othersOf = ({ record, running }: Found, id: string): readonly Member[] =>
  (record?.members ?? []).filter(one => one.id !== id && (running.has(one.number) || !one.isEphemeral || one.isRemoved === true))

function misfitOf(
  record: ClusterRecord,
  running: Found['running'],
  candidate: Candidate,
  others: readonly Member[],
  isNew: boolean
): string | undefined {
  const { member, settings, aloneBecause } = candidate
  if (aloneBecause !== undefined) return `this kabuki cannot be one of several members: ${aloneBecause}`
  if (isNew && record.aloneBecause !== undefined) return `cluster ${record.id} cannot have a second member: ${record.aloneBecause}`
  const fixed = differences(record.settings.fixed, settings.fixed)
  if (fixed !== '') return `all members must agree on ${fixed}`
  const beside = isNew ? others : others.filter(({ number }) => running.has(number))
  const agreed = beside.length === 0 && !isNew ? '' : differences(record.settings.agreed, settings.agreed)
  if (agreed !== '') return `all members must agree on ${agreed}. To change that, stop all of them, and start each with the new setting`
  for (const other of beside) {
    if (member.address === undefined && other.host !== member.host)
      return `${titleOf(other)} is another machine, which cannot reach this one: start every member with --advertise-address`
    const resource = unreadable(member, other) ?? unreadable(other, member)
    if (resource !== undefined)
      return `this kabuki and ${titleOf(other)} could not read each other's ${resource}: the --encryption-provider-config of each must have the key that the other writes with`
  }
  return undefined
}

function differences(theirs: Settings['fixed'], ours: Settings['fixed']): string {
  const names = Object.keys(ours).filter(name => name in theirs && theirs[name] !== ours[name])
  return names.map(name => `${name}: the cluster has ${theirs[name] || 'none'}, this kabuki ${ours[name] || 'none'}`).join('; ')
}

function unreadable(
  { encryption: reader }: Pick<Member, 'encryption'>,
  { encryption: writer }: Pick<Member, 'encryption'>
): string | undefined {
  if (reader === undefined || writer === undefined) return undefined
  return Object.keys({ ...reader, ...writer }).find(
    resource => !(getOwn(reader, resource) ?? ['']).includes(getOwn(writer, resource)?.[0] ?? '')
  )
}

/** Parses the record, or returns an error message. */
export function recordOf(text: string): ClusterRecord | string {
  const damaged = 'its record of the cluster is damaged, or was not written by kabuki: restore etcd, or choose another --etcd-prefix'
  let read: Partial<ClusterRecord> | null
  try {
    read = JSON.parse(text)
  } catch {
    return damaged
  }
  if (typeof read?.format !== 'number') return damaged
  if (read.format !== recordFormat)
    return `the cluster there has format ${read.format}, and this kabuki reads format ${recordFormat}: install the version of kabuki that its members run`
  const { id, authority, settings, members } = read
  const isWhole = typeof id === 'string' && typeof authority === 'string' && settings?.fixed && settings.agreed && Array.isArray(members)
  return isWhole && members.every(member => Number.isInteger(member?.number)) ? (read as ClusterRecord) : damaged
}

const placeOf = ({ host, address = '127.0.0.1', port }: Member): string => `${host} (${address}:${port})`
export const titleOf = (member: Member): string => `member ${member.number} on ${placeOf(member)}`
