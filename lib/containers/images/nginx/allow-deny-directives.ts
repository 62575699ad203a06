// Implements the `allow` and `deny` directives. The first rule that matches an address decides, and an address that
// matches none is allowed.

import { configError, type Directive } from './config-parser.js'

export interface AccessRule {
  readonly allows: boolean
  /** The CIDR block, or undefined for `all`. */
  readonly block: { readonly address: number; readonly bits: number } | undefined
}

export function parseAccessRule({ name, args, at }: Directive): AccessRule {
  const [text = ''] = args
  const [, address = '', bits = '32'] = /^([\d.]+)(?:\/(\d+))?$/.exec(text) ?? []
  const number = parseIpv4(address)
  if (text !== 'all' && (number === undefined || Number(bits) > 32))
    throw configError(`invalid parameter "${text}"`, at)
  return { allows: name === 'allow', block: number === undefined ? undefined : { address: number, bits: Number(bits) } }
}

export function isClientAllowed(rules: readonly AccessRule[], client: string): boolean {
  const number = parseIpv4(client) ?? 0
  const size = (bits: number): number => 2 ** (32 - bits)
  const matches = ({ block }: AccessRule): boolean =>
    block === undefined || Math.floor(number / size(block.bits)) === Math.floor(block.address / size(block.bits))
  return rules.find(matches)?.allows ?? true
}

function parseIpv4(address: string): number | undefined {
  const parts = address.split('.').map(Number)
  return parts.length === 4 && parts.every(part => part >= 0 && part <= 255)
    ? parts.reduce((sum, part) => sum * 256 + part, 0)
    : undefined
}
