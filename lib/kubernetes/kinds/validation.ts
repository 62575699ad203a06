// Validation checks that several kinds share, with upstream's error messages (pkg/apis/core/validation).
//
// In every version, IP addresses are checked as if upstream's StrictIPCIDRValidation gate were on, because some parsers
// read a leading zero as octal and others ignore it. CIDRs are checked strictly only if the gate is on.

import { familyOf, formatIp, type Ip, isFour, isSame, parseCidr, parseIp, scopeOf } from '../../runtime/std/index.js'
import {
  dns1123SubdomainFaults,
  type FieldError,
  type IntOrString,
  immutableFault,
  type ObjectMeta,
  percentFaults,
  portFaults,
  portNameFaults,
  rangeFault,
  semanticEqual,
  validateAnnotations
} from '../object/index.js'
import { Faults } from './faults.js'

export const int32Max = 2 ** 31 - 1

export const protocols = ['SCTP', 'TCP', 'UDP']

export function checkRange(faults: Faults, name: string, value: number, low: number, high: number): void {
  if (!(value >= low && value <= high)) faults.invalid(name, value, rangeFault(low, high))
}

/** An absent port is treated as 0, which is Go's zero value. */
export function checkPort(faults: Faults, name: string, port = 0): void {
  for (const fault of portFaults(port)) faults.invalid(name, port, fault)
}

export function checkPortOrName(faults: Faults, name: string, port: IntOrString = 0): void {
  if (typeof port === 'number') checkPort(faults, name, port)
  else faults.match(name, port, portNameFaults)
}

/** A complete `validateUpdate` for a kind whose only rule is that one field is immutable. */
export function immutable(path: string, value: unknown, old: unknown): readonly FieldError[] {
  const faults = new Faults()
  checkImmutable(faults, path, value, old)
  return faults.errors
}

export function checkImmutable(faults: Faults, name: string, value: unknown, old: unknown): void {
  if (!semanticEqual(value, old)) faults.invalid(name, value, immutableFault)
}

export function checkCountOrPercent(faults: Faults, name: string, value: IntOrString | undefined): void {
  if (typeof value === 'number') faults.nonNegative(name, value)
  else if (value !== undefined) faults.match(name, value, percentFaults)
}

/** Returns the number in an integer or a percentage, such as 5 for `5%`. Returns 0 if the value is absent. */
export const amountOf = (value: IntOrString | undefined): number =>
  typeof value === 'string' ? Number.parseInt(value, 10) || 0 : (value ?? 0)

export function checkAtMostWhole(faults: Faults, name: string, value: IntOrString | undefined): void {
  if (typeof value === 'string' && /^\d+%$/.test(value) && amountOf(value) > 100)
    faults.invalid(name, value, 'must not be greater than 100%')
}

/** Reports a counter that an update has decreased or removed. */
export function checkNotDecremented(faults: Faults, name: string, value: number | undefined, old: number | undefined): void {
  if (old !== undefined && (value === undefined || value < old)) faults.invalid(name, value ?? 0, 'cannot be decremented')
}

const pathFormat = "[A-Za-z0-9/\\-._~%!$&'()*+,;=:]+"
const pathPattern = /^[A-Za-z0-9/\-._~%!$&'()*+,;=:]+$/

/** Checks for a path such as `example.com/controller`, like upstream's `IsDomainPrefixedPath`. */
export function checkDomainPath(faults: Faults, name: string, text = ''): void {
  if (text === '') return faults.required(name)
  const slash = text.indexOf('/')
  const [host, path] = [text.slice(0, Math.max(0, slash)), text.slice(slash + 1)]
  if (host === '' || path === '') return faults.invalid(name, text, 'must be a domain-prefixed path (such as "acme.io/foo")')
  faults.match(name, host, dns1123SubdomainFaults)
  if (!pathPattern.test(path)) faults.invalid(name, path, `Invalid path (regex used for validation is '${pathFormat}')`)
}

const fourParts = /^\d{1,3}(?:\.\d{1,3}){3}$/
const mappedForm = /^(?:0*:)*:?(?:ffff|FFFF):/

export const isIPv4 = (text: string): boolean => !text.includes(':') && parseIp(text) !== undefined
export const isCidr = (text: string): boolean => parseCidr(text) !== undefined
export const isIPv6 = (text: string): boolean => text.includes(':') && ipOf(text) !== undefined

/** Leading zeros in an IPv4 address are accepted only if it is embedded at the end of an IPv6 address. */
const ipOf = (text: string): Ip | undefined => (text.includes(':') ? parseCidr(`${text}/0`)?.address : parseIp(text))

/** `text` must be a valid IP address. */
export const canonicalIP = (text: string): string => formatIp(ipOf(text) as Ip, familyOf(text))

export function checkIP(faults: Faults, name: string, address = ''): void {
  if (isIPv4(address)) return
  if (isIPv6(address)) {
    const isMapped = faults.gates.has('StrictIPCIDRValidation')
      ? isFour(ipOf(address) as Ip)
      : mappedForm.test(address) && address.includes('.')
    if (isMapped) faults.invalid(name, address, 'must not be an IPv4-mapped IPv6 address')
    return
  }
  const parts = fourParts.test(address) ? address.split('.') : []
  if (parts.length === 4 && parts.every(part => Number(part) < 256)) faults.invalid(name, address, 'must not have leading 0s')
  else faults.invalid(name, address, 'must be a valid IP address, (e.g. 10.9.8.7 or 2001:db8::ffff)')
}

/** Newer API fields accept an address only in its canonical form. */
export function checkCanonicalIP(faults: Faults, name: string, address: string): void {
  const canonical = canonicalIP(address)
  if (canonical !== address) faults.invalid(name, address, `must be in canonical form (${JSON.stringify(canonical)})`)
}

// Upstream also rejects loopback addresses. We cannot, because our pods have addresses in 127.0.0.0/8.
const specialRanges: Readonly<Record<string, string>> = {
  linkLocal: 'may not be in the link-local range (169.254.0.0/16, fe80::/10)',
  linkLocalMulticast: 'may not be in the link-local multicast range (224.0.0.0/24, ff02::/10)'
}

/** Checks that service traffic can be sent to the address, like upstream's `ValidateNonSpecialIP`. */
export function checkOrdinaryIP(faults: Faults, name: string, address = ''): void {
  const ip = ipOf(address)
  if (ip === undefined) return faults.invalid(name, address, 'must be a valid IP address')
  const scope = isFour(ip) && address.includes(':') ? undefined : scopeOf(ip)
  if (scope === 'unspecified') faults.invalid(name, address, `may not be unspecified (${address})`)
  const detail = specialRanges[scope ?? '']
  if (detail !== undefined) faults.invalid(name, address, detail)
}

export function checkCidr(faults: Faults, name: string, range: string): void {
  const cidr = parseCidr(range)
  if (cidr === undefined) return faults.invalid(name, range, 'must be a valid CIDR value, (e.g. 10.9.8.0/24 or 2001:db8::/64)')
  if (!faults.gates.has('StrictIPCIDRValidation')) return
  if (/[./]0\d|\b0\d+\./.test(range)) faults.invalid(name, range, strictFaults.zeros)
  else if (range.includes(':') && isFour(cidr.address)) faults.invalid(name, range, strictFaults.mapped)
  else if (!isSame(cidr.first, cidr.address)) faults.invalid(name, range, strictFaults.hostBits)
}

const strictFaults = {
  zeros: 'must not have leading 0s in IP or prefix length',
  mapped: 'must not have an IPv4-mapped IPv6 address',
  hostBits: 'must not have bits set beyond the prefix length'
}

export const isStrictCidrFault = ({ message }: FieldError): boolean => Object.values(strictFaults).some(text => message.endsWith(text))

/** Like `checkCidr`, but for newer API fields, which accept a CIDR only in its canonical form. */
export function checkStrictCidr(faults: Faults, name: string, range: string): void {
  const cidr = parseCidr(range)
  if (cidr === undefined) return checkCidr(faults, name, range)
  const canonical = `${formatIp(cidr.first, cidr.family)}/${cidr.size}`
  if (cidr.family === 'IPv4' && !isIPv4(range.slice(0, range.indexOf('/')))) faults.invalid(name, range, strictFaults.zeros)
  else if (!isSame(cidr.first, cidr.address)) faults.invalid(name, range, strictFaults.hostBits)
  else if (canonical !== range) faults.invalid(name, range, `must be in canonical form (${JSON.stringify(canonical)})`)
}

/** Checks for an address with a prefix length, in canonical form, like upstream's `IsValidInterfaceAddress`. */
export function checkInterfaceAddress(faults: Faults, text: string): void {
  const cidr = parseCidr(text)
  if (cidr === undefined) return faults.invalid('', text, 'must be a valid address in CIDR form, (e.g. 10.9.8.7/24 or 2001:db8::1/64)')
  const canonical = `${formatIp(cidr.address, cidr.family)}/${cidr.size}`
  if (canonical !== text) faults.invalid('', text, `must be in canonical form (${JSON.stringify(canonical)})`)
}

/** Checks that there is at most one address or CIDR per IP family, and no duplicate. */
export function checkFamilies(faults: Faults, name: string, texts: readonly string[], what: string): void {
  if (texts.length < 2) return
  const six = texts.filter(text => text.includes(':')).length
  if (texts.length > 2 || six !== 1) faults.invalid(name, texts, `may specify no more than one ${what} for each IP family`)
  texts.forEach((text, index) => {
    if (faults.isRepeated(texts, index)) faults.duplicate(`${name}[${index}]`, text)
  })
}

/** Returns the decoded length of a base64 string. */
export function base64Bytes(text: string): number {
  const padding = text.endsWith('==') ? 2 : text.endsWith('=') ? 1 : 0
  return Math.max(0, Math.floor((text.length * 3) / 4) - padding)
}

/** A template's metadata may have only labels and annotations, because only those are copied to the created object. */
export function checkTemplateMetadata(faults: Faults, metadata: ObjectMeta): void {
  faults.errors.push(...validateAnnotations(metadata.annotations, faults.path('annotations')))
  faults.labels('labels', metadata.labels)
  for (const name of Object.keys(metadata)) if (name !== 'labels' && name !== 'annotations') faults.forbidden(name, 'cannot be set')
}
