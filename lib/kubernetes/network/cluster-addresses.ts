// ClusterAddresses: who has which address in a cluster that has two /16 of 127.0.0.0/8 to itself. Pure.
//
// The ranges of its services say of which families a cluster has addresses: it all follows from them. Whoever names no family gets the first.
// An IPv6 address is a name for one of 127.P.0.0/16, where its owner listens: `fd00:10:244:N::K` for 127.P.N.K (RangePlace.twin).

import type { RangePlace } from '../../io/sockets/index.js'
import { assert, familyOf, formatIp, ipAt, parseIpRange } from '../../runtime/std/index.js'
import { addressIn, placeOf } from './node-address.js'

export interface AddressGround {
  readonly podOctet: number // P: node N is 127.P.N.1, its pods the rest of 127.P.N.0/24.
  readonly serviceOctet: number // Services are 127.S.0.0/16, unless they are given another range.
}

// Which of 127.P.N.0/24 are no node's.
const apiserversNet = 0
const apiserverPlace = 10
const balancersNet = 255

/** `index`: of the node, from 0. */
export const nodePrefix = ({ podOctet }: AddressGround, index: number): string => `127.${podOctet}.${index + 1}`
/** Of one of several apiservers. */
export const apiserverAddress = ({ podOctet }: AddressGround, index: number): string =>
  `127.${podOctet}.${apiserversNet}.${apiserverPlace + index}`

/** Where services get their addresses from the start; `given` by the user, with a comma between those of two families, or ''. */
export const serviceRanges = ({ serviceOctet }: AddressGround, given: string): readonly string[] =>
  given === '' ? [`127.${serviceOctet}.0.0/16`] : given.split(',')

/** The address there with that number; the first is the API's own. */
export function serviceAddress(ground: AddressGround, given: string, index: number): string {
  const range = parseIpRange(serviceRanges(ground, given)[0] as string)
  assert(range !== undefined, 'services have no range', { given })
  return formatIp(ipAt(range, index))
}

const sixPrefix = (net: number): string => (net === 0 ? 'fd00:10:244::' : `fd00:10:244:${net.toString(16)}::`)

/** What addresses begin with that are `four` in IPv4: once for each family of the cluster, in their order. */
const prefixesOf = (given: string, four: string, net: number): readonly string[] =>
  given.split(',').map(range => (familyOf(range) === 'IPv4' ? four : sixPrefix(net)))

/** Of a node and its pods, or what is simulated for them. */
export const nodePrefixes = (given: string, four: string, index: number): readonly string[] => prefixesOf(given, four, index + 1)

/** Of load balancers. */
export const balancerPrefixes = ({ podOctet }: AddressGround, given: string): readonly string[] =>
  prefixesOf(given, `127.${podOctet}.${balancersNet}`, balancersNet)

/** By which the cluster knows an apiserver that listens at `address`; `index`: of several, or of the only one. */
export const apiserverName = (given: string, address: string, index: number): string =>
  isSixFirst(given) ? addressIn(sixPrefix(apiserversNet), apiserverPlace + index) : address

const isSixFirst = (given: string): boolean => familyOf(given.split(',')[0] as string) === 'IPv6'

/** All addresses of who has that one: `prefix` is that of the second family, if there is one. */
export const withTwin = (address: string, prefix: string | undefined): readonly string[] =>
  prefix === undefined || address === '' ? [address] : [address, addressIn(prefix, placeOf(address))]

/** Every range that is the cluster's. `machines`: those of its nodes; `api`: where its only apiserver listens. */
export function rangePlaces(ground: AddressGround, given: string, machines: readonly string[], api?: string): readonly RangePlace[] {
  const nets = machines.map((machine, index) => ({ net: index + 1, machine }))
  const own = [...nets, { net: apiserversNet }].map(({ net, ...on }) => ({ range: `127.${ground.podOctet}.${net}.0/24`, ...on }))
  const services = given === '' ? [] : given.split(',').map(range => ({ range }))
  if (!given.includes(':')) return [...own, ...services]
  const isFirst = isSixFirst(given)
  const named = [{ net: apiserversNet }, { net: balancersNet }, ...nets].map(
    ({ net, ...on }): RangePlace => ({ ...on, range: `${sixPrefix(net)}/120`, twin: `127.${ground.podOctet}.${net}.0/24`, isFirst })
  )
  const only = isFirst && api !== undefined ? [{ range: apiserverName(given, api, 0), twin: api }] : []
  return [...own, ...services, ...named, ...only]
}
