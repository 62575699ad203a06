// Collects warnings about fields that are accepted but probably do not do what their author intends. The messages are
// upstream's (pkg/api/*/warnings.go).

import { formatIp, isFour, isSame, parseCidr } from '../../runtime/std/index.js'
import type { Gates } from '../gates/index.js'
import { field } from '../object/index.js'
import { canonicalIP, isIPv6 } from './validation.js'
import { Walk } from './walk.js'

const { quote } = field

/** This is more warnings than fit into the headers of a response. */
const textsMax = 256

export class Warnings extends Walk {
  readonly texts: string[] = []

  protected override isDone(): boolean {
    return this.texts.length >= textsMax
  }

  /** Adds a warning with the field's path, such as `spec.nodeSelector[beta.kubernetes.io/os]: deprecated since …`. */
  tell(name: string, what: string): void {
    if (!this.isDone()) this.texts.push(`${this.path(name)}: ${what}`)
  }

  /** Warns about an address that is valid but not in canonical form (k8s.io/apimachinery, util/validation/ip.go). */
  address(name: string, address: string | undefined): void {
    if (address === undefined || !isIPv6(address)) return
    const canonical = canonicalIP(address)
    if (canonical !== address)
      this.tell(name, `IPv6 address ${quote(address)} should be in RFC 5952 canonical format (${quote(canonical)})`)
  }

  addresses(name: string, addresses: readonly string[] | undefined): void {
    this.each(name, addresses, warnOfAddress)
  }

  ranges(name: string, ranges: readonly string[] | undefined, gates?: Gates): void {
    this.each(name, ranges, (_warnings, range) => this.range('', range, gates))
  }

  /**
   * Warns about a CIDR that is not in canonical form. A CIDR with bits set beyond its prefix is ambiguous, because it
   * could mean the network or the single address.
   */
  range(name: string, text: string, gates?: Gates): void {
    const cidr = parseCidr(text)
    if (cidr === undefined) return
    // Upstream treats an IPv4-mapped IPv6 CIDR as IPv4.
    const family = isFour(cidr.first) ? 'IPv4' : 'IPv6'
    const isStandard = family === cidr.family && (family === 'IPv6' || !/\b0\d/.test(text))
    const range = `${formatIp(cidr.first)}/${family === 'IPv4' ? cidr.bits - 96 : cidr.bits}`
    if (!isSame(cidr.first, cidr.address)) {
      const single = `${formatIp(cidr.address, family)}/${text.includes(':') ? 128 : 32}`
      this.tell(name, `CIDR value ${quote(text)} is ambiguous in this context (should be ${quote(range)} or ${quote(single)}?)`)
    } else if (isStandard && range !== text) {
      this.tell(name, `IPv6 CIDR value ${quote(text)} should be in RFC 5952 canonical format (${quote(range)})`)
    }
    if (isStandard) return
    const verdict = gates?.has('NonStandardCIDRCalledInvalid') ? 'is invalid' : 'will be considered invalid in a future Kubernetes release'
    this.tell(name, `non-standard CIDR value ${quote(text)} ${verdict}: use ${quote(range)}`)
  }
}

const warnOfAddress = (warnings: Warnings, address: string): void => warnings.address('', address)

export function balancerWarnings({ status }: { status?: { loadBalancer?: { ingress?: readonly { ip?: string }[] } } }): readonly string[] {
  const warnings = new Warnings('status.loadBalancer')
  warnings.each('ingress', status?.loadBalancer?.ingress, (_warnings, { ip }) => warnings.address('', ip))
  return warnings.texts
}
