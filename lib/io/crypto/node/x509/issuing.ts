// Issues X.509 certificates with all the fields that an issuer such as cert-manager sets, for all common key types. It
// also checks whether an existing certificate matches a spec.

import { createPrivateKey, createPublicKey, generateKeyPair, type KeyObject, X509Certificate } from 'node:crypto'
import { isIP } from 'node:net'
import type {
  CertificateInfo,
  CertificateSubject,
  ExamineCertificateRequest,
  IssueCertificateRequest,
  IssuedCertificate,
  KeySpec,
  SubjectAltName,
  SubjectAttribute
} from '../../index.js'
import { contextSpecific, der, derTrue, octetString, oid, sequence, set, tags } from './der.js'
import {
  addressBytes,
  extension,
  findExtension,
  isKeyUsage,
  issuerOf,
  keyId,
  oids,
  parseSubjectAndExtensions,
  signCertificate,
  usageExtensions,
  validityPeriodOf
} from './generate-keys-and-certificates.js'

/** The attributes are listed in the order in which Go encodes them (crypto/x509/pkix ToRDNSequence). */
const attributeOids: Readonly<Record<SubjectAttribute, string>> = {
  countries: '2.5.4.6',
  organizations: '2.5.4.10',
  organizationalUnits: '2.5.4.11',
  localities: '2.5.4.7',
  provinces: '2.5.4.8',
  streetAddresses: '2.5.4.9',
  postalCodes: '2.5.4.17',
  commonName: '2.5.4.3',
  serialNumber: '2.5.4.5'
}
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
  const { subject, extensions } = parseSubjectAndExtensions(certificate)
  const expectedUsages = usageExtensions(usagesOf(spec))
  const isSame = (id: string, bytes: Buffer | undefined): boolean => {
    const found = findExtension(extensions, id)?.bytes
    return found === undefined ? bytes === undefined : bytes?.equals(found) === true
  }
  const usage = (id: string): boolean =>
    isSame(
      id,
      expectedUsages.find(encoded => encoded.includes(oid(id)))
    )
  const same = {
    subject: encodeName(spec.subject).equals(subject),
    names: isSame(oids.alternativeNames, namesExtension(spec)),
    isAuthority: spec.isAuthority === certificate.ca,
    usages: usage(oids.keyUsage) && usage(oids.extendedKeyUsage),
    key: matchesKeySpec(spec.key, key)
  }
  return { ...info, differs: (Object.keys(same) as (keyof typeof same)[]).filter(field => !same[field]) }
}

function buildCertificate(spec: IssueCertificateRequest, key: KeyObject): IssuedCertificate {
  const { authority, isAuthority } = spec
  const publicKey = createPublicKey(key).export({ type: 'spki', format: 'der' })
  const subject = encodeName(spec.subject)
  const issuer = authority && issuerOf(authority.certPem)
  const names = namesExtension(spec)
  const extensions = [
    ...usageExtensions(usagesOf(spec)),
    extension(oids.constraints, sequence(...(isAuthority ? [derTrue] : [])), true),
    ...(isAuthority ? [extension(oids.subjectKey, octetString(keyId(publicKey)))] : []),
    ...(issuer === undefined ? [] : [extension(oids.authorityKey, sequence(contextSpecific(0, issuer.keyId, true)))]),
    ...(names === undefined ? [] : [names])
  ]
  const signer = authority === undefined ? key : createPrivateKey(authority.keyPem)
  const leafPem = signCertificate(
    { issuer: issuer?.name ?? subject, subject, publicKey, extensions, ...validityPeriodOf(spec.fromMs, spec.untilMs) },
    signer
  )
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
  (text.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? []).map(pem => new X509Certificate(pem))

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

const usagesOf = ({
  usages,
  isAuthority
}: Pick<IssueCertificateRequest, 'usages' | 'isAuthority'>): readonly string[] =>
  isAuthority ? [...usages, 'cert sign'] : usages

/**
 * Go's encoding/asn1 encodes such strings as PrintableString. We do the same, so that names match those of Go programs
 * byte for byte.
 */
const printableStringPattern = /^[A-Za-z0-9 '()+,\-./:=?]*$/

function encodeName(subject: CertificateSubject): Buffer {
  const parts = (Object.keys(attributeOids) as SubjectAttribute[]).flatMap(field => {
    const values = subject[field] ?? []
    return values.length === 0
      ? []
      : [
          set(
            ...values.map(text =>
              sequence(
                oid(attributeOids[field]),
                der(printableStringPattern.test(text) ? tags.printable : tags.text, Buffer.from(text))
              )
            )
          )
        ]
  })
  return sequence(...parts)
}

/** Builds the subjectAltName extension, which must be critical if the subject is empty (RFC 5280 §4.2.1.6). */
function namesExtension({ names, subject }: Pick<IssueCertificateRequest, 'names' | 'subject'>): Buffer | undefined {
  const isNameless = Object.values(subject).every(values => values.length === 0)
  return names.length === 0
    ? undefined
    : extension(oids.alternativeNames, sequence(...names.map(nameBytes)), isNameless)
}

const nameTags: Readonly<Record<SubjectAltName['kind'], number>> = { email: 1, dns: 2, uri: 6, ip: 7 }

function nameBytes({ kind, value }: SubjectAltName): Buffer {
  if (kind === 'ip' && isIP(value) === 0) throw new Error(`${JSON.stringify(value)} is not an IP address`)
  return contextSpecific(nameTags[kind], kind === 'ip' ? addressBytes(value) : Buffer.from(value), true)
}
