// Builds the extensions of a certificate (RFC 5280, section 4.2.1).

import { createHash } from 'node:crypto'
import { isIP } from 'node:net'
import * as asn1 from '../../../../runtime/asn1/index.js'
import { getOwn } from '../../../../runtime/std/index.js'
import type { SubjectAltName } from '../../index.js'

/** Maps Kubernetes' key usage names (k8s.io/api/certificates/v1 KeyUsage) to their bit numbers. */
const keyUsages: Readonly<Record<string, number>> = {
  signing: 0,
  'digital signature': 0,
  'content commitment': 1,
  'key encipherment': 2,
  'data encipherment': 3,
  'key agreement': 4,
  'cert sign': 5,
  'crl sign': 6,
  'encipher only': 7,
  'decipher only': 8
}
const extendedKeyUsages: Readonly<Record<string, string>> = {
  any: '2.5.29.37.0',
  'server auth': '1.3.6.1.5.5.7.3.1',
  'client auth': '1.3.6.1.5.5.7.3.2',
  'code signing': '1.3.6.1.5.5.7.3.3',
  'email protection': '1.3.6.1.5.5.7.3.4',
  's/mime': '1.3.6.1.5.5.7.3.4',
  'ipsec end system': '1.3.6.1.5.5.7.3.5',
  'ipsec tunnel': '1.3.6.1.5.5.7.3.6',
  'ipsec user': '1.3.6.1.5.5.7.3.7',
  timestamping: '1.3.6.1.5.5.7.3.8',
  'ocsp signing': '1.3.6.1.5.5.7.3.9',
  'microsoft sgc': '1.3.6.1.4.1.311.10.3.3',
  'netscape sgc': '2.16.840.1.113730.4.1'
}
const nameFields = { email: 'rfc822Name', dns: 'dNSName', uri: 'uniformResourceIdentifier', ip: 'iPAddress' } as const

const extension = (extnID: string, value: object, critical = false): asn1.Extension =>
  new asn1.Extension({ extnID, critical, extnValue: new asn1.OctetString(asn1.encodeDer(value)) })

export const isKeyUsage = (name: string): boolean =>
  Object.hasOwn(keyUsages, name) || Object.hasOwn(extendedKeyUsages, name)

/** An empty extension is omitted, because it would allow no usage at all. */
export function usageExtensions(usages: readonly string[]): asn1.Extension[] {
  const flags = usages.flatMap(usage => getOwn(keyUsages, usage) ?? []).reduce((all, bit) => all | (1 << bit), 0)
  const purposes = usages.flatMap(usage => getOwn(extendedKeyUsages, usage) ?? [])
  return [
    ...(flags === 0 ? [] : [extension(asn1.id_ce_keyUsage, new asn1.KeyUsage(flags), true)]),
    ...(purposes.length === 0 ? [] : [extension(asn1.id_ce_extKeyUsage, new asn1.ExtendedKeyUsage(purposes))])
  ]
}

/** The extension must be critical if the subject is empty. */
export function nameExtensions(names: readonly SubjectAltName[], isCritical = false): asn1.Extension[] {
  const generalNames = names.map(({ kind, value }) => {
    if (kind === 'ip' && isIP(value) === 0) throw new Error(`${JSON.stringify(value)} is not an IP address`)
    if (/\P{ASCII}/u.test(value)) throw new Error(`x509: ${JSON.stringify(value)} cannot be encoded as an IA5String`)
    return new asn1.GeneralName({ [nameFields[kind]]: value })
  })
  if (names.length === 0) return []
  return [extension(asn1.id_ce_subjectAltName, new asn1.SubjectAlternativeName(generalNames), isCritical)]
}

export const constraintsExtension = (isAuthority: boolean): asn1.Extension =>
  extension(asn1.id_ce_basicConstraints, new asn1.BasicConstraints({ cA: isAuthority }), true)

/** A key's identifier is the digest of the public key without its algorithm. */
const keyIdOf = ({ subjectPublicKey }: asn1.SubjectPublicKeyInfo): asn1.SubjectKeyIdentifier =>
  new asn1.SubjectKeyIdentifier(createHash('sha1').update(new Uint8Array(subjectPublicKey)).digest())

export const subjectKeyExtension = (publicKey: asn1.SubjectPublicKeyInfo): asn1.Extension =>
  extension(asn1.id_ce_subjectKeyIdentifier, keyIdOf(publicKey))

export function authorityKeyExtension(issuer: asn1.TBSCertificate): asn1.Extension {
  const declared = asn1.findExtension(issuer, asn1.id_ce_subjectKeyIdentifier, asn1.SubjectKeyIdentifier)
  const keyIdentifier = declared ?? keyIdOf(issuer.subjectPublicKeyInfo)
  return extension(asn1.id_ce_authorityKeyIdentifier, new asn1.AuthorityKeyIdentifier({ keyIdentifier }))
}
