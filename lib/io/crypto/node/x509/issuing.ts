// Issues X.509 certificates with all the fields that an issuer such as cert-manager sets, for all common key types. It
// also checks whether an existing certificate matches a spec.

import { createPrivateKey, generateKeyPair, type KeyObject, X509Certificate } from 'node:crypto'
import * as asn1 from '../../../../runtime/asn1/index.js'
import { equalBytes, readPem } from '../../../../runtime/std/index.js'
import type {
  CertificateInfo,
  CertificateSubject,
  ExamineCertificateRequest,
  IssueCertificateRequest,
  IssuedCertificate,
  KeySpec,
  SubjectAttribute
} from '../../index.js'
import { contentOf, signCertificate, validityPeriodOf } from './certificates.js'
import { isKeyUsage, nameExtensions, usageExtensions } from './extensions.js'
import { publicKeyInfoOf } from './signatures.js'

type CertificateSpec = NonNullable<ExamineCertificateRequest['order']>

const curves: Readonly<Record<number, string>> = { 256: 'prime256v1', 384: 'secp384r1', 521: 'secp521r1' }
const rsaBits = { min: 2048, max: 8192 }

/** Calls `done` once, with the certificate, or with an error if the spec is invalid. */
export function issueCertificate(
  spec: IssueCertificateRequest,
  done: (error: Error | null, issued?: IssuedCertificate) => void
): void {
  const unknown = spec.usages.find(usage => !isKeyUsage(usage))
  if (unknown !== undefined) return done(new Error(`unknown key usage ${JSON.stringify(unknown)}`))
  withKey(spec.key, key => buildCertificate(spec, key), done)
}

/**
 * Parses `keyPem` if it is set, and otherwise generates a key in libuv's thread pool. Passes the key to `use`, and
 * calls `done` once with the result.
 */
export function withKey<T>(
  { algorithm, sizeBits, keyPem }: KeySpec,
  use: (key: KeyObject) => T,
  done: (error: Error | null, result?: T) => void
): void {
  const finish = (key: KeyObject): void => {
    try {
      done(null, use(key))
    } catch (error) {
      done(error as Error)
    }
  }
  const onGenerated = (
    error: Error | null,
    _publicKey: KeyObject | undefined,
    privateKey: KeyObject | undefined
  ): void => (privateKey === undefined ? done(error) : finish(privateKey))
  try {
    if (keyPem !== undefined) return finish(createPrivateKey(keyPem))
    if (algorithm === 'Ed25519') return generateKeyPair('ed25519', {}, onGenerated)
    const namedCurve = curves[sizeBits]
    if (algorithm === 'ECDSA' && namedCurve !== undefined) return generateKeyPair('ec', { namedCurve }, onGenerated)
    if (algorithm === 'RSA' && sizeBits >= rsaBits.min && sizeBits <= rsaBits.max)
      return generateKeyPair('rsa', { modulusLength: sizeBits }, onGenerated)
    done(new Error(`${algorithm} keys cannot have ${sizeBits} bits`))
  } catch (error) {
    done(error as Error)
  }
}

/** Throws a descriptive error if the certificate or the key is invalid, or if they do not match. */
export function examineCertificate({ certPem, keyPem, order: spec }: ExamineCertificateRequest): CertificateInfo {
  const certificate = new X509Certificate(certPem)
  const key = createPrivateKey(keyPem)
  if (!certificate.checkPrivateKey(key)) throw new Error('the private key does not match the certificate')
  const info = {
    fromMs: Date.parse(certificate.validFrom),
    untilMs: Date.parse(certificate.validTo),
    isAuthority: certificate.ca
  }
  if (spec === undefined) return { ...info, differs: [] }
  const content = contentOf(certPem)
  const expected = extensionsOf(spec)
  const hasExpected = (id: string): boolean => {
    const hasId = ({ extnID }: asn1.Extension): boolean => extnID === id
    return isSameValue(content.extensions?.find(hasId), expected.find(hasId))
  }
  const same = {
    subject: isSameValue(content.subject, nameOf(spec.subject)),
    names: hasExpected(asn1.id_ce_subjectAltName),
    isAuthority: spec.isAuthority === certificate.ca,
    usages: hasExpected(asn1.id_ce_keyUsage) && hasExpected(asn1.id_ce_extKeyUsage),
    key: matchesKeySpec(spec.key, key)
  }
  return { ...info, differs: (Object.keys(same) as (keyof typeof same)[]).filter(field => !same[field]) }
}

const isSameValue = (a: object | undefined, b: object | undefined): boolean =>
  a === undefined || b === undefined ? a === b : equalBytes(asn1.encodeDer(a), asn1.encodeDer(b))

function buildCertificate(spec: IssueCertificateRequest, key: KeyObject): IssuedCertificate {
  const { authority } = spec
  const content = {
    issuer: authority && contentOf(authority.certPem),
    subject: nameOf(spec.subject),
    publicKey: publicKeyInfoOf(key),
    isAuthority: spec.isAuthority,
    extensions: extensionsOf(spec),
    ...validityPeriodOf(spec.fromMs, spec.untilMs)
  }
  const leafPem = signCertificate(content, authority === undefined ? key : createPrivateKey(authority.keyPem))
  const chain = authority === undefined ? [] : parseCertificates(`${authority.certPem}\n${authority.caPem ?? ''}`)
  // By convention the chain omits the root, because a client that trusts the root already has it.
  const root = chain.find(isRoot) ?? chain.at(-1)
  const intermediates = chain.filter(certificate => !isRoot(certificate)).map(certificate => certificate.toString())
  return {
    certPem: [leafPem, ...new Set(intermediates)].join(''),
    keyPem: pemOf(key, spec.key.encoding),
    caPem: root?.toString() ?? leafPem
  }
}

const isRoot = (certificate: X509Certificate): boolean =>
  certificate.subject === certificate.issuer && certificate.verify(certificate.publicKey)

const parseCertificates = (text: string): X509Certificate[] =>
  readPem(text).flatMap(({ type, bytes }) => (type === 'CERTIFICATE' ? new X509Certificate(bytes) : []))

/**
 * Exports a private key. Unless PKCS #8 is requested, RSA keys use PKCS #1 and ECDSA keys use SEC 1, as in Go's
 * libraries.
 */
function pemOf(key: KeyObject, encoding: IssueCertificateRequest['key']['encoding']): string {
  const form = key.asymmetricKeyType === 'rsa' ? 'pkcs1' : 'sec1'
  return key.export({
    type: encoding === 'PKCS8' || key.asymmetricKeyType === 'ed25519' ? 'pkcs8' : form,
    format: 'pem'
  }) as string
}

function matchesKeySpec({ algorithm, sizeBits }: IssueCertificateRequest['key'], key: KeyObject): boolean {
  const { namedCurve, modulusLength } = key.asymmetricKeyDetails ?? {}
  if (algorithm === 'Ed25519') return key.asymmetricKeyType === 'ed25519'
  return algorithm === 'RSA' ? modulusLength === sizeBits : namedCurve !== undefined && namedCurve === curves[sizeBits]
}

function extensionsOf({ usages, isAuthority, names, subject }: CertificateSpec): asn1.Extension[] {
  const isNameless = Object.values(subject).every(values => values.length === 0)
  return [...usageExtensions(isAuthority ? [...usages, 'cert sign'] : usages), ...nameExtensions(names, isNameless)]
}

/**
 * Go's encoding/asn1 encodes such strings as PrintableString. We do the same, so that names match those of Go programs
 * byte for byte.
 */
const printableStringPattern = /^[A-Za-z0-9 '()+,\-./:=?]*$/

function nameOf(subject: CertificateSubject): asn1.Name {
  const parts = Object.entries(asn1.attributeIds).flatMap(([field, type]) => {
    const attributes = (subject[field as SubjectAttribute] ?? []).map(text => {
      const value = printableStringPattern.test(text) ? { printableString: text } : { utf8String: text }
      return new asn1.AttributeTypeAndValue({ type, value: new asn1.AttributeValue(value) })
    })
    return attributes.length === 0 ? [] : [new asn1.RelativeDistinguishedName(attributes)]
  })
  return new asn1.Name(parts)
}
