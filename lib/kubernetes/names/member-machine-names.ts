// Several kabuki processes that share one etcd form one cluster. Each of these members has a number, which prefixes the
// names of its machines.
//
// This makes an actor's address, with which its identity in a Lease begins, unique in the whole cluster. Member 0 uses
// the same names as a standalone cluster.

/** Prefixes a machine name with its member, so that `worker-1` of member 2 becomes `m2-worker-1`. */
export const memberName = (name: string, member = 0): string => (member === 0 ? name : `m${member}-${name}`)

/** Accepts the name of a machine, or the address of an actor. */
export const isOfControlMachine = (name: string): boolean => /^(m\d+-)?control-\d+(\/|$)/.test(name)

/** Returns the member number in a machine name or an actor address. */
export const memberOf = (name: string): number => Number(/^m([1-9])-(?:control|worker)-\d/.exec(name)?.[1] ?? 0)

/** Returns whether the `holder` of a Lease runs in a different kabuki process than the actor at `address`. */
export const isHeldByOtherMember = (holder: unknown, address: string): boolean =>
  typeof holder === 'string' && holder !== '' && memberOf(holder) !== memberOf(address)

export interface CandidateStart {
  /** Identifies the process when several processes form one cluster. */
  readonly startId?: string
  /** How often the actor has been restarted since its process started. Its supervisor sets this. */
  readonly restarts?: number
}

export interface Candidate {
  readonly identity: string
  /** Returns whether a Lease's holder is this candidate, or an earlier incarnation of it. */
  isOwn(holder: string): boolean
  /** Returns the address of a Lease's holder, if that is a replica of this component in this process. */
  addressOf(holder: string): string | undefined
  /** If false, an earlier incarnation ended with the whole cluster, and its Lease need not be waited for. */
  readonly isRestart: boolean
}

/** Each restart gets a new identity, as upstream's components append a new UUID to their hostname. */
export function candidateOf(address: string, { startId, restarts = 0 }: CandidateStart): Candidate {
  const firstIdentityOf = (actor: string): string => (startId === undefined ? actor : `${actor}_${startId}`)
  const first = firstIdentityOf(address)
  return {
    identity: restarts === 0 ? first : `${first}_${restarts}`,
    isOwn: holder => holder === first || holder.startsWith(`${first}_`),
    addressOf(holder) {
      const replica = holder.split('/', 1)[0] + address.slice(address.indexOf('/'))
      const isReplica = holder === firstIdentityOf(replica) || holder.replace(/_\d+$/, '') === firstIdentityOf(replica)
      return isReplica && memberOf(replica) === memberOf(address) ? replica : undefined
    },
    isRestart: restarts > 0
  }
}
