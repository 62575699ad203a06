// Members: several kabukis on one etcd are one cluster. Each has a number, and the names of its machines begin with it.
//
// So the address of an actor, which is its identity in a Lease, is unique in the whole cluster. Member 0 has the names of a cluster that is alone.

/** `m2-worker-1` for `worker-1` of member 2. */
export const memberName = (name: string, member = 0): string => (member === 0 ? name : `m${member}-${name}`)

/** Accepts a machine name or an actor address. */
export const memberOf = (name: string): number => Number(/^m([1-9])-(?:control|worker)-\d/.exec(name)?.[1] ?? 0)

/** Whether the `holder` of a Lease runs in another kabuki than the actor at `address`. */
export const isOfOtherMember = (holder: unknown, address: string): boolean =>
  typeof holder === 'string' && holder !== '' && memberOf(holder) !== memberOf(address)
