// Validation checks that several kinds share, with upstream's error messages (pkg/apis/core/validation).
//
// IPv4 addresses with leading zeros are rejected even if upstream's StrictIPCIDRValidation gate is off, because some
// parsers read a leading zero as octal and others ignore it. CIDRs in older API fields are checked strictly only if the
// gate is on.

import {
  familyOf,
  formatIp,
  type Ip,
  ipScopeOf,
  isIpv4,
  isSameIp,
  parseCidr,
  parseIp
} from '../../runtime/std/index.js'
import {
  dns1123SubdomainErrors,
  type FieldError,
  type IntOrString,
  immutableMessage,
  type ObjectMeta,
  percentErrors,
  portNameErrors,
  portNumberErrors,
  rangeMessage,
  semanticEqual,
  validateAnnotations
} from '../object/index.js'
import { FieldValidator } from './field-validator.js'

export const int32Max = 2 ** 31 - 1

export const protocols = ['SCTP', 'TCP', 'UDP']

export function checkRange(validator: FieldValidator, name: string, value: number, low: number, high: number): void {
  if (!(value >= low && value <= high)) validator.invalid(name, value, rangeMessage(low, high))
}

/** An absent port is treated as 0, which is Go's zero value. */
export function checkPort(validator: FieldValidator, name: string, port = 0): void {
  for (const message of portNumberErrors(port)) validator.invalid(name, port, message)
}

export function checkPortOrName(validator: FieldValidator, name: string, port: IntOrString = 0): void {
  if (typeof port === 'number') checkPort(validator, name, port)
  else validator.match(name, port, portNameErrors)
}

/** A complete `validateUpdate` for a kind whose only rule is that one field is immutable. */
export function validateImmutable(path: string, value: unknown, old: unknown): readonly FieldError[] {
  const validator = new FieldValidator()
  checkImmutable(validator, path, value, old)
  return validator.errors
}

export function checkImmutable(validator: FieldValidator, name: string, value: unknown, old: unknown): void {
  if (!semanticEqual(value, old)) validator.invalid(name, value, immutableMessage)
}

export function checkCountOrPercent(validator: FieldValidator, name: string, value: IntOrString | undefined): void {
  if (typeof value === 'number') validator.nonNegative(name, value)
  else if (value !== undefined) validator.match(name, value, percentErrors)
}

/** Returns the number in an integer or a percentage, such as 5 for `5%`. Returns 0 if the value is absent. */
export const intOrPercentValue = (value: IntOrString | undefined): number =>
  typeof value === 'string' ? Number.parseInt(value, 10) || 0 : (value ?? 0)

export function checkAtMost100Percent(validator: FieldValidator, name: string, value: IntOrString | undefined): void {
  if (typeof value === 'string' && /^\d+%$/.test(value) && intOrPercentValue(value) > 100)
    validator.invalid(name, value, 'must not be greater than 100%')
}

/** Reports a counter that an update has decreased or removed. */
export function checkNotDecremented(
  validator: FieldValidator,
  name: string,
  value: number | undefined,
  old: number | undefined
): void {
  if (old !== undefined && (value === undefined || value < old))
    validator.invalid(name, value ?? 0, 'cannot be decremented')
}

const pathFormat = "[A-Za-z0-9/\\-._~%!$&'()*+,;=:]+"
const pathPattern = /^[A-Za-z0-9/\-._~%!$&'()*+,;=:]+$/

/** Checks for a path such as `example.com/controller`, like upstream's `IsDomainPrefixedPath`. */
export function checkDomainPath(validator: FieldValidator, name: string, text = ''): void {
  if (text === '') return validator.required(name)
  const slash = text.indexOf('/')
  const [host, path] = [text.slice(0, Math.max(0, slash)), text.slice(slash + 1)]
  if (host === '' || path === '')
    return validator.invalid(name, text, 'must be a domain-prefixed path (such as "acme.io/foo")')
  validator.match(name, host, dns1123SubdomainErrors)
  if (!pathPattern.test(path))
    validator.invalid(name, path, `Invalid path (regex used for validation is '${pathFormat}')`)
}

const dottedQuadPattern = /^\d{1,3}(?:\.\d{1,3}){3}$/
const ipv4MappedPattern = /^(?:0*:)*:?(?:ffff|FFFF):/

export const isIPv4 = (text: string): boolean => !text.includes(':') && parseIp(text) !== undefined
export const isCidr = (text: string): boolean => parseCidr(text) !== undefined
export const isIPv6 = (text: string): boolean => text.includes(':') && ipOf(text) !== undefined

/** Leading zeros in an IPv4 address are accepted only if it is embedded at the end of an IPv6 address. */
const ipOf = (text: string): Ip | undefined => (text.includes(':') ? parseCidr(`${text}/0`)?.address : parseIp(text))

/** `text` must be a valid IP address. */
export const canonicalIP = (text: string): string => formatIp(ipOf(text) as Ip, familyOf(text))

export function checkIP(validator: FieldValidator, name: string, address = ''): void {
  if (isIPv4(address)) return
  if (isIPv6(address)) {
    const isMapped = validator.gates.has('StrictIPCIDRValidation')
      ? isIpv4(ipOf(address) as Ip)
      : ipv4MappedPattern.test(address) && address.includes('.')
    if (isMapped) validator.invalid(name, address, 'must not be an IPv4-mapped IPv6 address')
    return
  }
  const octets = dottedQuadPattern.test(address) ? address.split('.') : []
  if (octets.length === 4 && octets.every(octet => Number(octet) < 256))
    validator.invalid(name, address, 'must not have leading 0s')
  else validator.invalid(name, address, 'must be a valid IP address, (e.g. 10.9.8.7 or 2001:db8::ffff)')
}

/** Newer API fields accept an address only in its canonical form. */
export function checkCanonicalIP(validator: FieldValidator, name: string, address: string): void {
  const canonical = canonicalIP(address)
  if (canonical !== address)
    validator.invalid(name, address, `must be in canonical form (${JSON.stringify(canonical)})`)
}

// Upstream also rejects loopback addresses. We cannot, because our pods have addresses in 127.0.0.0/8.
const specialRanges: Readonly<Record<string, string>> = {
  linkLocal: 'may not be in the link-local range (169.254.0.0/16, fe80::/10)',
  linkLocalMulticast: 'may not be in the link-local multicast range (224.0.0.0/24, ff02::/10)'
}

/** Checks that service traffic can be sent to the address, like upstream's `ValidateNonSpecialIP`. */
export function checkNonSpecialIP(validator: FieldValidator, name: string, address = ''): void {
  const ip = ipOf(address)
  if (ip === undefined) return validator.invalid(name, address, 'must be a valid IP address')
  const scope = isIpv4(ip) && address.includes(':') ? undefined : ipScopeOf(ip)
  if (scope === 'unspecified') validator.invalid(name, address, `may not be unspecified (${address})`)
  const detail = specialRanges[scope ?? '']
  if (detail !== undefined) validator.invalid(name, address, detail)
}

export function checkCidr(validator: FieldValidator, name: string, range: string): void {
  const cidr = parseCidr(range)
  if (cidr === undefined)
    return validator.invalid(name, range, 'must be a valid CIDR value, (e.g. 10.9.8.0/24 or 2001:db8::/64)')
  if (!validator.gates.has('StrictIPCIDRValidation')) return
  if (/[./]0\d|\b0\d+\./.test(range)) validator.invalid(name, range, strictCidrMessages.zeros)
  else if (range.includes(':') && isIpv4(cidr.address)) validator.invalid(name, range, strictCidrMessages.mapped)
  else if (!isSameIp(cidr.first, cidr.address)) validator.invalid(name, range, strictCidrMessages.hostBits)
}

const strictCidrMessages = {
  zeros: 'must not have leading 0s in IP or prefix length',
  mapped: 'must not have an IPv4-mapped IPv6 address',
  hostBits: 'must not have bits set beyond the prefix length'
}

export const isStrictCidrError = ({ message }: FieldError): boolean =>
  Object.values(strictCidrMessages).some(text => message.endsWith(text))

/** Like `checkCidr`, but for newer API fields, which accept a CIDR only in its canonical form. */
export function checkStrictCidr(validator: FieldValidator, name: string, range: string): void {
  const cidr = parseCidr(range)
  if (cidr === undefined) return checkCidr(validator, name, range)
  const canonical = `${formatIp(cidr.first, cidr.family)}/${cidr.size}`
  if (cidr.family === 'IPv4' && !isIPv4(range.slice(0, range.indexOf('/'))))
    validator.invalid(name, range, strictCidrMessages.zeros)
  else if (!isSameIp(cidr.first, cidr.address)) validator.invalid(name, range, strictCidrMessages.hostBits)
  else if (canonical !== range)
    validator.invalid(name, range, `must be in canonical form (${JSON.stringify(canonical)})`)
}

/** Checks for an address with a prefix length, in canonical form, like upstream's `IsValidInterfaceAddress`. */
export function checkInterfaceAddress(validator: FieldValidator, text: string): void {
  const cidr = parseCidr(text)
  if (cidr === undefined)
    return validator.invalid('', text, 'must be a valid address in CIDR form, (e.g. 10.9.8.7/24 or 2001:db8::1/64)')
  const canonical = `${formatIp(cidr.address, cidr.family)}/${cidr.size}`
  if (canonical !== text) validator.invalid('', text, `must be in canonical form (${JSON.stringify(canonical)})`)
}

/** Checks that there is at most one address or CIDR per IP family, and no duplicate. */
export function checkFamilies(validator: FieldValidator, name: string, texts: readonly string[], noun: string): void {
  if (texts.length < 2) return
  const ipv6Count = texts.filter(text => text.includes(':')).length
  if (texts.length > 2 || ipv6Count !== 1)
    validator.invalid(name, texts, `may specify no more than one ${noun} for each IP family`)
  texts.forEach((text, index) => {
    if (validator.isRepeated(texts, index)) validator.duplicate(`${name}[${index}]`, text)
  })
}

/** Returns the decoded length of a base64 string. */
export function base64Bytes(text: string): number {
  const padding = text.endsWith('==') ? 2 : text.endsWith('=') ? 1 : 0
  return Math.max(0, Math.floor((text.length * 3) / 4) - padding)
}

/** A template's metadata may have only labels and annotations, because only those are copied to the created object. */
export function checkTemplateMetadata(validator: FieldValidator, metadata: ObjectMeta): void {
  validator.errors.push(...validateAnnotations(metadata.annotations, validator.path('annotations')))
  validator.labels('labels', metadata.labels)
  for (const name of Object.keys(metadata))
    if (name !== 'labels' && name !== 'annotations') validator.forbidden(name, 'cannot be set')
}
