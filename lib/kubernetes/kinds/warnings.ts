// Warnings: what is accepted of an object and will not do what its author thinks, gathered on a walk through it, in upstream's words
// (pkg/api/*/warnings.go).

import ipaddr from 'ipaddr.js'
import { field } from '../object/index.js'
import { isIPv4, isIPv6 } from './validation.js'
import { Walk } from './walk.js'

const { quote } = field

/** More than the header of an answer has room for. */
const textsMax = 256

export class Warnings extends Walk {
  readonly texts: string[] = []

  protected override isDone(): boolean {
    return this.texts.length >= textsMax
  }

  /** `spec.nodeSelector[beta.kubernetes.io/os]: deprecated since …` */
  tell(name: string, what: string): void {
    if (!this.isDone()) this.texts.push(`${this.path(name)}: ${what}`)
  }

  /** An address that is right but not written as it should be (k8s.io/apimachinery, util/validation/ip.go). */
  address(name: string, address: string | undefined): void {
    if (address === undefined || isIPv4(address) || !isIPv6(address)) return
    const canonical = ipaddr.parse(address).toString()
    if (canonical !== address)
      this.tell(name, `IPv6 address ${quote(address)} should be in RFC 5952 canonical format (${quote(canonical)})`)
  }

  addresses(name: string, addresses: readonly string[] | undefined): void {
    this.each(name, addresses, warnOfAddress)
  }

  ranges(name: string, ranges: readonly string[] | undefined): void {
    this.each(name, ranges, warnOfRange)
  }

  /** The same of a range. One whose address has bits beyond its prefix may be meant as the range or as the address. */
  range(name: string, text: string): void {
    if (!ipaddr.isValidCIDR(text)) return
    const [address, bits] = ipaddr.parseCIDR(text)
    const isFour = address.kind() === 'ipv4'
    const network = (isFour ? ipaddr.IPv4 : ipaddr.IPv6).networkAddressFromCIDR(text).toString()
    const range = `${network}/${bits}`
    if (network !== address.toString()) {
      const single = `${address.toString()}/${isFour ? 32 : 128}`
      this.tell(name, `CIDR value ${quote(text)} is ambiguous in this context (should be ${quote(range)} or ${quote(single)}?)`)
    } else if (!isFour && range !== text) {
      this.tell(name, `IPv6 CIDR value ${quote(text)} should be in RFC 5952 canonical format (${quote(range)})`)
    }
  }
}

const warnOfAddress = (warnings: Warnings, address: string): void => warnings.address('', address)
const warnOfRange = (warnings: Warnings, range: string): void => warnings.range('', range)
