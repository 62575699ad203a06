// Issues X.509 certificates with all the fields that an issuer such as cert-manager sets, for all common key types. It
// also checks whether an existing certificate matches a spec.

import { createPrivateKey, createPublicKey, generateKeyPair, type KeyObject, X509Certificate } from 'node:crypto'
import { isIP } from 'node:net'
import type {
  CertificateFacts,
  CertificateName,
  CertificateSubject,
  ExaminedCertificate,
  IssuedCertificate,
  IssueOrder,
  KeyOrder,
  SubjectPart
} from '../../index.js'
import {
  addressBytes,
  extension,
  extensionOf,
  ids,
  issuerOf,
  isUsage,
  keyId,
  partsOf,
  periodOf,
  signed,
  usageExtensions
} from './certificates.js'
import { der, numbered, octets, oid, sequence, set, tags, truth } from './der.js'

/** The attributes are listed in the order in which Go encodes them (crypto/x509/pkix ToRDNSequence). */
const attributes: Readonly<Record<SubjectPart, string>> = {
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
export function issue(order: IssueOrder, done: (error: Error | null, issued?: IssuedCertificate) => void): void {
  const unknown = order.usages.find(usage => !isUsage(usage))
  if (unknown !== undefined) return done(new Error(`unknown key usage ${JSON.stringify(unknown)}`))
  withKey(order.key, key => certificateOf(order, key), done)
}

/** Generates a key in libuv's thread pool, passes it to `use`, and calls `done` once with the result. */
export function withKey<T>(
  { algorithm, sizeBits, keyPem }: KeyOrder,
  use: (key: KeyObject) => T,
  done: (error: Error | null, made?: T) => void
): void {
  const finish = (key: KeyObject): void => {
    try {
      done(null, use(key))
    } catch (error) {
      done(error as Error)
    }
  }
  const take = (error: Error | null, _open: KeyObject | undefined, own: KeyObject | undefined): void =>
    own === undefined ? done(error) : finish(own)
  try {
    if (keyPem !== undefined) return finish(createPrivateKey(keyPem))
    if (algorithm === 'Ed25519') return generateKeyPair('ed25519', {}, take)
    const namedCurve = curves[sizeBits]
    if (algorithm === 'ECDSA' && namedCurve !== undefined) return generateKeyPair('ec', { namedCurve }, take)
    if (algorithm === 'RSA' && sizeBits >= rsaBits.min && sizeBits <= rsaBits.max)
      return generateKeyPair('rsa', { modulusLength: sizeBits }, take)
    done(new Error(`${algorithm} keys cannot have ${sizeBits} bits`))
  } catch (error) {
    done(error as Error)
  }
}

/** Throws a descriptive error if the certificate or the key is invalid, or if they do not match. */
export function examine({ certPem, keyPem, order }: ExaminedCertificate): CertificateFacts {
  const certificate = new X509Certificate(certPem)
  const key = createPrivateKey(keyPem)
  if (!certificate.checkPrivateKey(key)) throw new Error('the private key does not match the certificate')
  const facts = { fromMs: Date.parse(certificate.validFrom), untilMs: Date.parse(certificate.validTo), isAuthority: certificate.ca }
  if (order === undefined) return { ...facts, differs: [] }
  const { subject, extensions } = partsOf(certificate)
  const wanted = usageExtensions(usagesOf(order))
  const isSame = (id: string, bytes: Buffer | undefined): boolean => {
    const found = extensionOf(extensions, id)?.bytes
    return found === undefined ? bytes === undefined : bytes?.equals(found) === true
  }
  const usage = (id: string): boolean =>
    isSame(
      id,
      wanted.find(one => one.includes(oid(id)))
    )
  const same = {
    subject: nameOf(order.subject).equals(subject),
    names: isSame(ids.alternativeNames, namesExtension(order)),
    isAuthority: order.isAuthority === certificate.ca,
    usages: usage(ids.keyUsage) && usage(ids.extendedKeyUsage),
    key: isKeyOf(order.key, key)
  }
  return { ...facts, differs: (Object.keys(same) as (keyof typeof same)[]).filter(part => !same[part]) }
}

function certificateOf(order: IssueOrder, key: KeyObject): IssuedCertificate {
  const { authority, isAuthority } = order
  const publicKey = createPublicKey(key).export({ type: 'spki', format: 'der' })
  const subject = nameOf(order.subject)
  const issuer = authority && issuerOf(authority.certPem)
  const names = namesExtension(order)
  const extensions = [
    ...usageExtensions(usagesOf(order)),
    extension(ids.constraints, sequence(...(isAuthority ? [truth] : [])), true),
    ...(isAuthority ? [extension(ids.subjectKey, octets(keyId(publicKey)))] : []),
    ...(issuer === undefined ? [] : [extension(ids.authorityKey, sequence(numbered(0, issuer.keyId, true)))]),
    ...(names === undefined ? [] : [names])
  ]
  const signer = authority === undefined ? key : createPrivateKey(authority.keyPem)
  const own = signed({ issuer: issuer?.name ?? subject, subject, publicKey, extensions, ...periodOf(order.fromMs, order.untilMs) }, signer)
  const above = authority === undefined ? [] : certificatesIn(`${authority.certPem}\n${authority.caPem ?? ''}`)
  // By convention the chain omits the root, because a client that trusts the root already has it.
  const root = above.find(isRoot) ?? above.at(-1)
  const between = above.filter(one => !isRoot(one)).map(one => one.toString())
  return {
    certPem: [own, ...new Set(between)].join(''),
    keyPem: pemOf(key, order.key.encoding),
    caPem: root?.toString() ?? own
  }
}

const isRoot = (certificate: X509Certificate): boolean =>
  certificate.subject === certificate.issuer && certificate.verify(certificate.publicKey)

const certificatesIn = (text: string): X509Certificate[] =>
  (text.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? []).map(pem => new X509Certificate(pem))

/** Exports a private key. Unless PKCS #8 is requested, RSA keys use PKCS #1 and ECDSA keys use SEC 1, as in Go's libraries. */
function pemOf(key: KeyObject, encoding: IssueOrder['key']['encoding']): string {
  const form = key.asymmetricKeyType === 'rsa' ? 'pkcs1' : 'sec1'
  return key.export({ type: encoding === 'PKCS8' || key.asymmetricKeyType === 'ed25519' ? 'pkcs8' : form, format: 'pem' }) as string
}

function isKeyOf({ algorithm, sizeBits }: IssueOrder['key'], key: KeyObject): boolean {
  const { namedCurve, modulusLength } = key.asymmetricKeyDetails ?? {}
  if (algorithm === 'Ed25519') return key.asymmetricKeyType === 'ed25519'
  return algorithm === 'RSA' ? modulusLength === sizeBits : namedCurve !== undefined && namedCurve === curves[sizeBits]
}

const usagesOf = ({ usages, isAuthority }: Pick<IssueOrder, 'usages' | 'isAuthority'>): readonly string[] =>
  isAuthority ? [...usages, 'cert sign'] : usages

/**
 * Go's encoding/asn1 encodes such strings as PrintableString. We do the same, so that names match those of Go programs
 * byte for byte.
 */
const isPrintable = /^[A-Za-z0-9 '()+,\-./:=?]*$/

function nameOf(subject: CertificateSubject): Buffer {
  const parts = (Object.keys(attributes) as SubjectPart[]).flatMap(part => {
    const values = subject[part] ?? []
    return values.length === 0
      ? []
      : [
          set(
            ...values.map(text =>
              sequence(oid(attributes[part]), der(isPrintable.test(text) ? tags.printable : tags.text, Buffer.from(text)))
            )
          )
        ]
  })
  return sequence(...parts)
}

/** Builds the subjectAltName extension, which must be critical if the subject is empty (RFC 5280 §4.2.1.6). */
function namesExtension({ names, subject }: Pick<IssueOrder, 'names' | 'subject'>): Buffer | undefined {
  const isNameless = Object.values(subject).every(values => values.length === 0)
  return names.length === 0 ? undefined : extension(ids.alternativeNames, sequence(...names.map(nameBytes)), isNameless)
}

const nameTags: Readonly<Record<CertificateName['kind'], number>> = { email: 1, dns: 2, uri: 6, ip: 7 }

function nameBytes({ kind, value }: CertificateName): Buffer {
  if (kind === 'ip' && isIP(value) === 0) throw new Error(`${JSON.stringify(value)} is not an IP address`)
  return numbered(nameTags[kind], kind === 'ip' ? addressBytes(value) : Buffer.from(value), true)
}
