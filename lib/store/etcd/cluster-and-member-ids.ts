// Maps the store's cluster and member names to etcd's 64-bit IDs and peer URLs.
//
// An ID is a hash of the name, so it is stable and the same on every member. The host in a peer URL is the member's
// machine.

const fnvOffset = 0xcbf29ce484222325n
const fnvPrime = 0x100000001b3n
// etcd's default peer port. Nothing listens on it, because members communicate through actor messages.
const peerPort = 2380

/**
 * Computes 64-bit FNV-1a with a final mix from MurmurHash3, because names differ only in their last characters. Never
 * returns 0, which means "no member".
 */
export function hash64(text: string): bigint {
  let hash = fnvOffset
  for (let at = 0; at < text.length; at++) hash = BigInt.asUintN(64, (hash ^ BigInt(text.charCodeAt(at))) * fnvPrime)
  hash = BigInt.asUintN(64, (hash ^ (hash >> 33n)) * 0xff51afd7ed558ccdn)
  hash ^= hash >> 33n
  return hash === 0n ? 1n : hash
}

export const clusterIdOf = (cluster: string): bigint => hash64(`cluster ${cluster}`)
export const memberIdOf = (cluster: string, address: string): bigint => hash64(`member ${cluster} ${address}`)

export const machineOfStore = (address: string): string => address.slice(0, address.lastIndexOf('/'))
export const peerUrlOf = (address: string): string => `http://${machineOfStore(address)}:${peerPort}`

const machinePattern = /^control-(\d{1,3})$/

/** Returns the N of a machine named `control-N`, which determines its ports. Returns undefined for any other name. */
export function indexOfMachine(machine: string): number | undefined {
  const index = machinePattern.exec(machine)?.[1]
  return index === undefined ? undefined : Number(index)
}

/**
 * Converts a peer URL such as `http://control-3:2380` to a store address such as `control-3/store`. Returns undefined
 * for an invalid URL.
 */
export function addressOfPeerUrl(url: string): string | undefined {
  const machine = /^https?:\/\/([a-z0-9-]+):\d{1,5}$/.exec(url)?.[1]
  return machine === undefined || indexOfMachine(machine) === undefined ? undefined : `${machine}/store`
}
