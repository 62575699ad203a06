// Parses the fields of an X.509 certificate that validation needs (RFC 5280). The signature is not verified.

import {
  type DerValue,
  decodeBase64,
  derTags,
  hexOf,
  type PemBlock,
  readDer,
  toBinaryString
} from '../../../runtime/std/index.js'
import { parseTime } from '../../object/index.js'
import { derChildren } from './pkcs10.js'

export interface ParsedCertificate {
  readonly notBeforeMs: number
  readonly notAfterMs: number
  /** The DER-encoded SubjectPublicKeyInfo. */
  readonly key: Uint8Array
  readonly isAuthority: boolean
  readonly dnsNames: readonly string[]
  readonly emailAddresses: readonly string[]
}

const constraintsId = '551d13' // The OID of basicConstraints, 2.5.29.19.
const alternativeNamesId = '551d11' // The OID of subjectAltName, 2.5.29.17.
const tags = { version: 0xa0, extensions: 0xa3, email: 0x81, dns: 0x82, shortTime: 23 }
const { sequence } = derTags

/** Returns undefined if the block holds no certificate. */
export function parseCertificate({ base64 }: PemBlock): ParsedCertificate | undefined {
  const [root, ...trailing] = readDer(decodeBase64(base64)) ?? []
  const [content, , signature] = derChildren(root, sequence) ?? []
  const [serial, , , period, , key, ...optional] =
    derChildren(content, sequence)?.filter(({ tag }) => tag !== tags.version) ?? []
  const [notBeforeMs, notAfterMs] = derChildren(period, sequence)?.map(timeOf) ?? []
  const isWellFormed =
    trailing.length === 0 && signature?.tag === derTags.bits && serial?.tag === derTags.integer && key?.tag === sequence
  if (!isWellFormed || notBeforeMs === undefined || notAfterMs === undefined) return undefined
  const extensions = derChildren(derChildren(optional.at(-1), tags.extensions)?.[0], sequence)?.map(
    extension => derChildren(extension, sequence) ?? []
  )
  const extensionFieldsOf = (id: string): DerValue[] => {
    const value = extensions?.find(([type]) => type !== undefined && hexOf(type.content) === id)?.at(-1)
    return derChildren(derChildren(value, derTags.octets)?.[0], sequence) ?? []
  }
  const namesOf = (tag: number): string[] =>
    extensionFieldsOf(alternativeNamesId).flatMap(name => (name.tag === tag ? toBinaryString(name.content) : []))
  const [flag] = extensionFieldsOf(constraintsId)
  const isAuthority = flag?.tag === derTags.boolean && flag.content[0] === 0xff
  return {
    notBeforeMs,
    notAfterMs,
    key: key.bytes,
    isAuthority,
    dnsNames: namesOf(tags.dns),
    emailAddresses: namesOf(tags.email)
  }
}

/** A two-digit year is between 1950 and 2049. */
function timeOf({ tag, content }: DerValue): number | undefined {
  const text = toBinaryString(content)
  const century = tag !== tags.shortTime ? '' : text < '50' ? '20' : '19'
  return parseTime((century + text).replace(/^(\d{4})(..)(..)(..)(..)/, '$1-$2-$3T$4:$5:'))
}
