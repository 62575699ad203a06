// Signs X.509 certificates (RFC 5280), and makes a cluster's own, which have P-256 keys.

import { createPrivateKey, generateKeyPairSync, type KeyObject, randomBytes, X509Certificate } from 'node:crypto'
import { isIP } from 'node:net'
import * as asn1 from '../../../../runtime/asn1/index.js'
import { formatPem, memoizeByObject } from '../../../../runtime/std/index.js'
import type { KeyPair } from '../../index.js'
import {
  authorityKeyExtension,
  constraintsExtension,
  nameExtensions,
  subjectKeyExtension,
  usageExtensions
} from './extensions.js'
import { publicKeyInfoOf, signerOf } from './signatures.js'

export interface LeafSubject {
  readonly commonName: string
  readonly organizations: readonly string[]
  /** The server's host names and addresses. This is empty for a client certificate. */
  readonly hosts: readonly string[]
}

export interface ValidityPeriod {
  readonly notBefore: Date
  readonly notAfter: Date
}

export interface CertificateContent extends ValidityPeriod {
  /** The issuer's certificate. Without it, the certificate is self-signed. */
  readonly issuer?: asn1.TBSCertificate | undefined
  readonly subject: asn1.Name
  readonly publicKey: asn1.SubjectPublicKeyInfo
  readonly isAuthority: boolean
  /** The usages and alternative names. */
  readonly extensions: readonly asn1.Extension[]
}

const selfSignedValidityMs = 365 * 86_400_000

export function signCertificate(content: CertificateContent, key: KeyObject): string {
  const { issuer, subject, publicKey, isAuthority } = content
  const { algorithm, sign } = signerOf(key)
  const tbsCertificate = new asn1.TBSCertificate({
    version: asn1.Version.v3,
    serialNumber: Uint8Array.of(0x40, ...randomBytes(15)).buffer, // The first byte keeps the number positive.
    signature: algorithm,
    issuer: issuer?.subject ?? subject,
    validity: new asn1.Validity(content),
    subject,
    subjectPublicKeyInfo: publicKey,
    extensions: new asn1.Extensions([
      constraintsExtension(isAuthority),
      ...(isAuthority ? [subjectKeyExtension(publicKey)] : []),
      ...(issuer === undefined ? [] : [authorityKeyExtension(issuer)]),
      ...content.extensions
    ])
  })
  const signatureValue = sign(tbsCertificate)
  const certificate = new asn1.Certificate({ tbsCertificate, signatureAlgorithm: algorithm, signatureValue })
  return formatPem({ type: 'CERTIFICATE', bytes: asn1.encodeDer(certificate) })
}

/** Returns the signed part of the first certificate in the text. */
export const contentOf = (certPem: string): asn1.TBSCertificate =>
  asn1.decodeDer(new X509Certificate(certPem).raw, asn1.Certificate).tbsCertificate

/** A cluster's CA signs several certificates while the cluster starts, so it is parsed only once. */
const issuerOf = memoizeByObject((authority: KeyPair) => contentOf(authority.certPem))

export function makeAuthority(period: ValidityPeriod): KeyPair {
  const keyPem = generateKey()
  const key = createPrivateKey(keyPem)
  const subject = nameOf('kubernetes', [])
  const extensions = usageExtensions(['digital signature', 'cert sign', 'crl sign'])
  const content = { subject, publicKey: publicKeyInfoOf(key), isAuthority: true, extensions, ...period }
  return { certPem: signCertificate(content, key), keyPem }
}

export function makeLeaf(
  authority: KeyPair,
  { commonName, organizations, hosts }: LeafSubject,
  period: ValidityPeriod,
  keyPem = generateKey()
): KeyPair {
  const key = createPrivateKey(keyPem)
  const content = {
    issuer: issuerOf(authority),
    subject: nameOf(commonName, organizations),
    publicKey: publicKeyInfoOf(key),
    isAuthority: false,
    extensions: [
      ...usageExtensions(['digital signature', hosts.length > 0 ? 'server auth' : 'client auth']),
      ...nameExtensions(hosts.map(value => ({ kind: isIP(value) > 0 ? 'ip' : 'dns', value })))
    ],
    ...period
  }
  return { certPem: signCertificate(content, createPrivateKey(authority.keyPem)), keyPem: pkcs8Of(key) }
}

export function selfSigned(hosts: readonly string[]): KeyPair {
  const period = validityPeriodOf(Date.now() - selfSignedValidityMs, Date.now() + selfSignedValidityMs)
  return makeLeaf(makeAuthority(period), { commonName: hosts[0] ?? '', organizations: [], hosts }, period)
}

/**
 * The period starts no later than the real time, because the cluster's clock may be ahead of the clock that programs
 * use to validate certificates.
 */
export const validityPeriodOf = (fromMs: number, untilMs: number): ValidityPeriod => ({
  notBefore: new Date(Math.min(fromMs, Date.now())),
  notAfter: new Date(untilMs)
})

export const pkcs8Of = (key: KeyObject): string => key.export({ type: 'pkcs8', format: 'pem' }) as string

const generateKey = (): string => pkcs8Of(generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey)

function nameOf(commonName: string, organizations: readonly string[]): asn1.Name {
  const part = (type: string, utf8String: string): asn1.RelativeDistinguishedName => {
    const value = new asn1.AttributeValue({ utf8String })
    return new asn1.RelativeDistinguishedName([new asn1.AttributeTypeAndValue({ type, value })])
  }
  const { attributeIds } = asn1
  const groups = organizations.map(name => part(attributeIds.organizations, name))
  return new asn1.Name([...groups, part(attributeIds.commonName, commonName)])
}
