// Several kabuki processes that share one etcd form one cluster. Each of these members has a number, which prefixes the
// names of its machines.
//
// This makes an actor's address, which is also its identity in a Lease, unique in the whole cluster. Member 0 uses the
// same names as a standalone cluster.

/** Prefixes a machine name with its member, so that `worker-1` of member 2 becomes `m2-worker-1`. */
export const memberName = (name: string, member = 0): string => (member === 0 ? name : `m${member}-${name}`)

/** Returns the member number in a machine name or an actor address. */
export const memberOf = (name: string): number => Number(/^m([1-9])-(?:control|worker)-\d/.exec(name)?.[1] ?? 0)

/** Returns whether the `holder` of a Lease runs in a different kabuki process than the actor at `address`. */
export const isHeldByOtherMember = (holder: unknown, address: string): boolean =>
  typeof holder === 'string' && holder !== '' && memberOf(holder) !== memberOf(address)

/**
 * Returns a candidate's identity. All incarnations of an actor share it because only one exists at a time, so a
 * restarted actor need not wait for the Lease to expire. Processes have no such guarantee, so each appends its
 * `startId`, as upstream's components append a UUID to their hostname.
 */
export const electionIdentityOf = (address: string, startId: string | undefined): string =>
  startId === undefined ? address : `${address}_${startId}`
