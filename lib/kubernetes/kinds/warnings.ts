// Collects warnings about fields that are accepted but probably do not do what their author intends. The messages are
// upstream's (pkg/api/*/warnings.go).

import { formatIp, isIpv4, isSameIp, parseCidr } from '../../runtime/std/index.js'
import type { Gates } from '../feature-gates/index.js'
import { field } from '../object/index.js'
import { FieldWalker } from './field-walker.js'
import { canonicalIP, isIPv6 } from './validation.js'

const { quote } = field

/** This is more warnings than fit into the headers of a response. */
const warningsMax = 256

export class WarningCollector extends FieldWalker {
  readonly messages: string[] = []

  protected override isDone(): boolean {
    return this.messages.length >= warningsMax
  }

  /** Adds a warning with the field's path, such as `spec.nodeSelector[beta.kubernetes.io/os]: deprecated since …`. */
  warn(name: string, message: string): void {
    if (!this.isDone()) this.messages.push(`${this.path(name)}: ${message}`)
  }

  /** Warns about an address that is valid but not in canonical form (k8s.io/apimachinery, util/validation/ip.go). */
  checkAddress(name: string, address: string | undefined): void {
    if (address === undefined || !isIPv6(address)) return
    const canonical = canonicalIP(address)
    if (canonical !== address)
      this.warn(name, `IPv6 address ${quote(address)} should be in RFC 5952 canonical format (${quote(canonical)})`)
  }

  checkAddresses(name: string, addresses: readonly string[] | undefined): void {
    this.each(name, addresses, warnOfAddress)
  }

  checkCidrs(name: string, ranges: readonly string[] | undefined, gates?: Gates): void {
    this.each(name, ranges, (_warnings, range) => this.checkCidr('', range, gates))
  }

  /**
   * Warns about a CIDR that is not in canonical form. A CIDR with bits set beyond its prefix is ambiguous, because it
   * could mean the network or the single address.
   */
  checkCidr(name: string, text: string, gates?: Gates): void {
    const cidr = parseCidr(text)
    if (cidr === undefined) return
    // Upstream treats an IPv4-mapped IPv6 CIDR as IPv4.
    const family = isIpv4(cidr.first) ? 'IPv4' : 'IPv6'
    const isStandard = family === cidr.family && (family === 'IPv6' || !/\b0\d/.test(text))
    const range = `${formatIp(cidr.first)}/${family === 'IPv4' ? cidr.bits - 96 : cidr.bits}`
    if (!isSameIp(cidr.first, cidr.address)) {
      const single = `${formatIp(cidr.address, family)}/${text.includes(':') ? 128 : 32}`
      this.warn(
        name,
        `CIDR value ${quote(text)} is ambiguous in this context (should be ${quote(range)} or ${quote(single)}?)`
      )
    } else if (isStandard && range !== text) {
      this.warn(name, `IPv6 CIDR value ${quote(text)} should be in RFC 5952 canonical format (${quote(range)})`)
    }
    if (isStandard) return
    const verdict = gates?.has('NonStandardCIDRCalledInvalid')
      ? 'is invalid'
      : 'will be considered invalid in a future Kubernetes release'
    this.warn(name, `non-standard CIDR value ${quote(text)} ${verdict}: use ${quote(range)}`)
  }
}

const warnOfAddress = (warnings: WarningCollector, address: string): void => warnings.checkAddress('', address)

export function loadBalancerWarnings({
  status
}: {
  status?: { loadBalancer?: { ingress?: readonly { ip?: string }[] } }
}): readonly string[] {
  const warnings = new WarningCollector('status.loadBalancer')
  warnings.each('ingress', status?.loadBalancer?.ingress, (_warnings, { ip }) => warnings.checkAddress('', ip))
  return warnings.messages
}
