// Parses and formats IPv4 and IPv6 addresses and ranges. An address is stored as four 32-bit words. An IPv4 address is
// stored in its IPv4-mapped IPv6 form, `::ffff:a.b.c.d` (RFC 4291, section 2.5.5.2). Formatting follows RFC 5952.

export type Ip = readonly [number, number, number, number]

export interface IpRange {
  readonly first: Ip
  /** The prefix length, out of 128 bits. */
  readonly bits: number
}

const ipv4MappedPrefix = 0xffff
// Leading zeros are rejected, because some parsers treat them as octal.
const ipv4Pattern = /^(0|[1-9]\d{0,2})\.(0|[1-9]\d{0,2})\.(0|[1-9]\d{0,2})\.(0|[1-9]\d{0,2})$/
const hexGroup = /^[\da-f]{1,4}$/i

export type IpFamily = 'IPv4' | 'IPv6'

export const familyOf = (text: string): IpFamily => (text.includes(':') ? 'IPv6' : 'IPv4')

/** Returns an address such as `10.0.0.1:80` or `[fd00::1]:80`. */
export const joinHostPort = (host: string, port: number | string): string =>
  host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`

/** The inverse of `joinHostPort`. A missing port is returned as an empty string. */
export function splitHostPort(text: string): readonly [host: string, port: string] {
  const [, ipv6Host, host = text, port = ''] = /^(?:\[(.*)\]|([^:]*))(?::(\d*))?$/.exec(text) ?? []
  return [ipv6Host ?? host, port]
}

/** Returns undefined if the text is not a valid IP address. */
export function parseIp(text: string): Ip | undefined {
  if (text.includes(':')) return parseIpv6(text)
  const word = parseIpv4(text)
  return word === undefined ? undefined : [0, 0, ipv4MappedPrefix, word]
}

export const isIpv4 = ([first, second, third]: Ip): boolean => first === 0 && second === 0 && third === ipv4MappedPrefix

/** Formats an address. If `family` is IPv6, an IPv4-mapped address stays in IPv6 notation. */
export function formatIp(ip: Ip, family?: IpFamily): string {
  if (family !== 'IPv6' && isIpv4(ip)) return [24, 16, 8, 0].map(shift => (ip[3] >>> shift) & 255).join('.')
  const groups = ip.flatMap(word => [word >>> 16, word & 0xffff])
  const [from, count] = longestZeroRun(groups)
  const text = (part: readonly number[]): string => part.map(group => group.toString(16)).join(':')
  return count < 2 ? text(groups) : `${text(groups.slice(0, from))}::${text(groups.slice(from + count))}`
}

/**
 * Parses a range such as `10.0.0.0/16` or `fd00::/108`, or a single address. Returns undefined if the text is invalid.
 */
export function parseIpRange(text: string): IpRange | undefined {
  const [address = '', size, ...more] = text.split('/')
  const ip = parseIp(address)
  if (ip === undefined || more.length > 0 || (size !== undefined && !/^\d{1,3}$/.test(size))) return undefined
  const bitsMax = address.includes(':') ? 128 : 32
  const bits = size === undefined ? bitsMax : Number(size)
  return bits > bitsMax ? undefined : { first: applyPrefixMask(ip, 128 - bitsMax + bits), bits: 128 - bitsMax + bits }
}

export const isInRange = ({ first, bits }: IpRange, ip: Ip): boolean => isSameIp(applyPrefixMask(ip, bits), first)

/** An address with a prefix length, as written in a Kubernetes CIDR field. */
export interface Cidr extends IpRange {
  readonly address: Ip
  readonly family: IpFamily
  /** The prefix length as written after the slash. */
  readonly size: number
}

/**
 * Parses a CIDR. Unlike the other parsers here, it accepts leading zeros as decimal, because older Kubernetes fields
 * allow them (`ParseCIDRSloppy` in k8s.io/utils).
 */
export function parseCidr(text: string): Cidr | undefined {
  const plain = text.replace(/(?<=^|[./])0+(?=\d+(?:[./]|$))|(?<=:)0+(?=\d+\.)/g, '')
  const [host = '', size] = plain.split('/')
  const [address, range] = [parseIp(host), parseIpRange(plain)]
  return address && range && size !== undefined
    ? { ...range, address, family: familyOf(text), size: Number(size) }
    : undefined
}

/** Returns the address at `index` in a range. The index must be less than both 2^32 and the size of the range. */
export const ipAt = ({ first }: IpRange, index: number): Ip => [first[0], first[1], first[2], (first[3] + index) >>> 0]

export const isSameIp = (a: Ip, b: Ip): boolean => a.every((word, index) => word === b[index])

/** Returns the special purpose that an address is reserved for, if any (RFC 6890). */
export function ipScopeOf(
  ip: Ip
): 'unspecified' | 'loopback' | 'linkLocal' | 'linkLocalMulticast' | 'multicast' | undefined {
  const [first, , , last] = ip
  if (isIpv4(ip)) {
    if (last >>> 28 === 0xe) return last >>> 8 === 0xe00000 ? 'linkLocalMulticast' : 'multicast'
    return last >>> 24 === 0
      ? 'unspecified'
      : last >>> 24 === 127
        ? 'loopback'
        : last >>> 16 === 0xa9fe
          ? 'linkLocal'
          : undefined
  }
  if (first >>> 24 === 0xff) return ((first >>> 16) & 0xf) === 2 ? 'linkLocalMulticast' : 'multicast'
  if (first >>> 22 === 0xfe80 >>> 6) return 'linkLocal'
  return isSameIp(ip, [0, 0, 0, 0]) ? 'unspecified' : isSameIp(ip, [0, 0, 0, 1]) ? 'loopback' : undefined
}

function applyPrefixMask(ip: Ip, bits: number): Ip {
  const mask = (word: number, index: number): number => {
    const prefixBits = Math.min(32, Math.max(0, bits - 32 * index))
    return prefixBits === 0 ? 0 : (word & (-1 << (32 - prefixBits))) >>> 0
  }
  return [mask(ip[0], 0), mask(ip[1], 1), mask(ip[2], 2), mask(ip[3], 3)]
}

function parseIpv4(text: string): number | undefined {
  const found = ipv4Pattern.exec(text)
  if (found === null) return undefined
  let word = 0
  for (let index = 1; index <= 4; index++) {
    const byte = Number(found[index])
    if (byte > 255) return undefined
    word = word * 256 + byte
  }
  return word
}

function parseIpv6(text: string): Ip | undefined {
  const tail = text.slice(text.lastIndexOf(':') + 1)
  if (tail.includes('.')) {
    const word = parseIpv4(tail)
    if (word === undefined) return undefined
    return parseIpv6(`${text.slice(0, -tail.length)}${(word >>> 16).toString(16)}:${(word & 0xffff).toString(16)}`)
  }
  const halves = text.split('::')
  if (halves.length > 2) return undefined
  const [head = [], rest] = halves.map(half => (half === '' ? [] : half.split(':')))
  const omittedGroups = 8 - head.length - (rest?.length ?? 0)
  if (rest === undefined ? omittedGroups !== 0 : omittedGroups < 1) return undefined
  const groups = [
    ...head,
    ...Array.from({ length: rest === undefined ? 0 : omittedGroups }, () => '0'),
    ...(rest ?? [])
  ]
  if (!groups.every(group => hexGroup.test(group))) return undefined
  const word = (index: number): number =>
    Number.parseInt(groups[2 * index] as string, 16) * 0x10000 + Number.parseInt(groups[2 * index + 1] as string, 16)
  return [word(0), word(1), word(2), word(3)]
}

/** Returns the start and length of the longest run of zeros. In a tie, the first run wins. */
function longestZeroRun(groups: readonly number[]): readonly [from: number, count: number] {
  let best: [number, number] = [0, 0]
  for (let from = 0; from < groups.length; from++) {
    let count = 0
    while (groups[from + count] === 0) count++
    if (count > best[1]) best = [from, count]
  }
  return best
}
