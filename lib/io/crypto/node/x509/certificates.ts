// Generates P-256 key pairs and X.509 certificates (RFC 5280), and signs certificate requests (PKCS #10, RFC 2986). The
// signing key may be of any type that Kubernetes accepts.

import {
  createHash,
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  type KeyObject,
  randomBytes,
  sign,
  verify,
  X509Certificate
} from 'node:crypto'
import { isIP, isIPv4 } from 'node:net'
import { getOwn } from '../../../../runtime/std/index.js'
import type { CertificateOrder, StubRequest } from '../../index.js'
import {
  bits,
  type Der,
  der,
  flags,
  numbered,
  octets,
  oid,
  read,
  sequence,
  set,
  tags,
  time,
  truth,
  unwrapped,
  within,
  wrapped
} from './der.js'

export interface Issued {
  readonly certPem: string
  readonly keyPem: string
}

export interface Subject {
  readonly commonName: string
  readonly organizations: readonly string[]
  /** The server's host names and addresses. This is empty for a client certificate. */
  readonly hosts: readonly string[]
}

export interface Period {
  readonly notBefore: Date
  readonly notAfter: Date
}

export interface Content extends Period {
  /** The issuer's name, encoded exactly as in the issuer's own certificate. */
  readonly issuer: Uint8Array
  readonly subject: Uint8Array
  readonly publicKey: Uint8Array
  readonly extensions: readonly Uint8Array[]
}

export const ids = {
  commonName: '2.5.4.3',
  organization: '2.5.4.10',
  subjectKey: '2.5.29.14',
  keyUsage: '2.5.29.15',
  alternativeNames: '2.5.29.17',
  constraints: '2.5.29.19',
  authorityKey: '2.5.29.35',
  extendedKeyUsage: '2.5.29.37',
  extensionRequest: '1.2.840.113549.1.9.14'
} as const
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
const [certSign, crlSign] = [5, 6]
const purposes: Readonly<Record<string, string>> = {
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
/** The supported signature algorithms, as pairs of OID and digest. The digest is null if it is built into the algorithm. */
const signatures: readonly (readonly [string, string | null])[] = [
  ['1.2.840.10045.4.3.2', 'sha256'],
  ['1.2.840.10045.4.3.3', 'sha384'],
  ['1.2.840.10045.4.3.4', 'sha512'],
  ['1.2.840.113549.1.1.11', 'sha256'],
  ['1.2.840.113549.1.1.12', 'sha384'],
  ['1.2.840.113549.1.1.13', 'sha512'],
  ['1.3.101.112', null]
]

export function makeAuthority(period: Period): Issued {
  const { privateKey, publicKey } = makeKeys()
  const name = nameOf({ commonName: 'kubernetes', organizations: [] })
  const extensions = [
    extension(ids.constraints, sequence(truth), true),
    extension(ids.keyUsage, flags([0, certSign, crlSign]), true),
    extension(ids.subjectKey, octets(keyId(publicKey)))
  ]
  const content = { issuer: name, subject: name, publicKey, extensions, ...period }
  return { certPem: signed(content, privateKey), keyPem: pemOf(privateKey) }
}

export function makeLeaf(authority: Issued, { commonName, organizations, hosts }: Subject, period: Period): Issued {
  const { privateKey, publicKey } = makeKeys()
  const issuer = issuerOf(authority.certPem)
  const extensions = [
    extension(ids.constraints, sequence(), true),
    extension(ids.keyUsage, flags([0]), true),
    extension(ids.extendedKeyUsage, purposesOf([hosts.length > 0 ? 'server auth' : 'client auth'])),
    extension(ids.authorityKey, sequence(numbered(0, issuer.keyId, true))),
    ...(hosts.length === 0 ? [] : [extension(ids.alternativeNames, sequence(...hosts.map(alternativeName)))])
  ]
  const content = { issuer: issuer.name, subject: nameOf({ commonName, organizations }), publicKey, extensions, ...period }
  return { certPem: signed(content, createPrivateKey(authority.keyPem)), keyPem: pemOf(privateKey) }
}

const certificateMs = 365 * 86_400_000

export function selfSigned(hosts: readonly string[]): Issued {
  const period = { notBefore: new Date(Date.now() - certificateMs), notAfter: new Date(Date.now() + certificateMs) }
  return makeLeaf(makeAuthority(period), { commonName: hosts[0] ?? '', organizations: [], hosts: [...hosts] }, period)
}

/** Issues a certificate with the subject, key and alternative names of a CSR. Throws a descriptive error if the CSR is invalid. */
export function certify({ authority, requestPem, usages, fromMs, untilMs }: CertificateOrder): string {
  const { subject, publicKey, names } = requestOf(requestPem)
  const issuer = issuerOf(authority.certPem)
  const extensions = [
    extension(ids.constraints, sequence(), true),
    ...usageExtensions(usages),
    extension(ids.authorityKey, sequence(numbered(0, issuer.keyId, true))),
    ...(names === undefined ? [] : [names])
  ]
  const period = periodOf(fromMs, Math.min(untilMs, issuer.notAfterMs))
  return signed({ issuer: issuer.name, subject, publicKey, extensions, ...period }, createPrivateKey(authority.keyPem))
}

export function stubRequestOf(key: KeyObject): StubRequest {
  const { algorithm, digest } = signatureBy(key)
  const publicKey = createPublicKey(key).export({ type: 'spki', format: 'der' })
  const content = sequence(der(tags.integer, Buffer.of(0)), sequence(), publicKey, numbered(0, Buffer.of()))
  return { keyPem: pemOf(key), request: sequence(content, algorithm, bits(sign(digest, content, key))).toString('base64') }
}

const forgery = 'the request is not signed by its own key'

export function isForged(requestPem: string, needsProof = false): boolean {
  try {
    requestOf(requestPem)
    return false
  } catch (error) {
    return needsProof || (error as Error).message === forgery
  }
}

/**
 * The period starts no later than the real time, because the cluster's clock may be ahead of the clock that programs
 * use to validate certificates.
 */
export const periodOf = (fromMs: number, untilMs: number): Period => ({
  notBefore: new Date(Math.min(fromMs, Date.now())),
  notAfter: new Date(untilMs)
})

/** Builds the key usage extensions. An empty extension is omitted, because it would allow no usage at all. */
export function usageExtensions(usages: readonly string[]): readonly Buffer[] {
  const uses = usages.flatMap(usage => getOwn(keyUsages, usage) ?? [])
  const extended = usages.filter(usage => getOwn(purposes, usage) !== undefined)
  return [
    ...(uses.length === 0 ? [] : [extension(ids.keyUsage, flags(uses), true)]),
    ...(extended.length === 0 ? [] : [extension(ids.extendedKeyUsage, purposesOf(extended))])
  ]
}

export const isUsage = (name: string): boolean => Object.hasOwn(keyUsages, name) || Object.hasOwn(purposes, name)

export function signed({ issuer, subject, publicKey, extensions, notBefore, notAfter }: Content, key: KeyObject): string {
  const { algorithm, digest } = signatureBy(key)
  const version = numbered(0, der(tags.integer, Buffer.of(2)))
  const period = sequence(time(notBefore), time(notAfter))
  const serial = der(tags.integer, serialNumber())
  const content = sequence(version, serial, algorithm, issuer, period, subject, publicKey, numbered(3, sequence(...extensions)))
  return wrapped('CERTIFICATE', sequence(content, algorithm, bits(sign(digest, content, key))))
}

/** Chooses the signature algorithm as Go does, with a longer digest for a longer key. */
function signatureBy(key: KeyObject): { readonly algorithm: Buffer; readonly digest: string | null } {
  const { namedCurve, modulusLength = 0 } = key.asymmetricKeyDetails ?? {}
  const rank = namedCurve === 'secp521r1' || modulusLength >= 4096 ? 2 : namedCurve === 'secp384r1' || modulusLength >= 3072 ? 1 : 0
  const at = key.asymmetricKeyType === 'ec' ? rank : key.asymmetricKeyType === 'rsa' ? 3 + rank : signatures.length - 1
  const [id, digest] = signatures[at] as (typeof signatures)[number]
  // For RSA, the parameters must be present and NULL (RFC 4055).
  return { algorithm: sequence(oid(id), ...(key.asymmetricKeyType === 'rsa' ? [der(tags.none)] : [])), digest }
}

/** Generates a random serial number that is greater than zero, as RFC 5280 requires. */
function serialNumber(): Buffer {
  const bytes = randomBytes(16)
  bytes[0] = ((bytes[0] as number) & 0x7f) | 0x40
  return bytes
}

/**
 * Generates the keys as DER bytes instead of key objects. A generated `KeyObject` shares a lock with the job that
 * created it, and Node 20 deadlocks if it garbage-collects that job while it reads the key's details.
 */
function makeKeys(): { readonly privateKey: KeyObject; readonly publicKey: Buffer } {
  const { privateKey, publicKey } = generateKeyPairSync('ec', {
    namedCurve: 'P-256',
    privateKeyEncoding: { type: 'pkcs8', format: 'der' },
    publicKeyEncoding: { type: 'spki', format: 'der' }
  })
  return { privateKey: createPrivateKey({ key: privateKey, type: 'pkcs8', format: 'der' }), publicKey }
}

const pemOf = (key: KeyObject): string => key.export({ type: 'pkcs8', format: 'pem' }) as string

function nameOf({ commonName, organizations }: Omit<Subject, 'hosts'>): Buffer {
  const part = (id: string, text: string): Buffer => set(sequence(oid(id), der(tags.text, Buffer.from(text))))
  return sequence(...organizations.map(name => part(ids.organization, name)), part(ids.commonName, commonName))
}

export const extension = (id: string, value: Buffer, critical = false): Buffer =>
  sequence(oid(id), ...(critical ? [truth] : []), octets(value))
const purposesOf = (usages: readonly string[]): Buffer => sequence(...usages.map(usage => oid(purposes[usage] as string)))
const alternativeName = (host: string): Buffer =>
  isIP(host) > 0 ? numbered(7, addressBytes(host), true) : numbered(2, Buffer.from(host), true)

export function addressBytes(address: string): Buffer {
  if (isIPv4(address)) return Buffer.from(address.split('.').map(Number))
  const words = (text: string): string[] =>
    text === '' ? [] : text.split(':').flatMap(word => (isIPv4(word) ? (addressBytes(word).toString('hex').match(/.{4}/g) ?? []) : word))
  const [before = '', after] = address.split('::')
  const [first, last] = [words(before), words(after ?? '')]
  const all = [...first, ...Array.from({ length: 8 - first.length - last.length }, () => '0'), ...last]
  return Buffer.from(all.map(word => word.padStart(4, '0')).join(''), 'hex')
}

/** Computes the key identifier, which is the digest of the public key without its algorithm (RFC 5280 §4.2.1.2). */
export const keyId = (publicKey: Buffer): Buffer =>
  createHash('sha1')
    .update(within(publicKey)[1]?.content.subarray(1) ?? publicKey)
    .digest()

export const isOid = (value: Der | undefined, id: string): boolean => value?.bytes.equals(oid(id)) === true
export const extensionOf = (extensions: readonly Der[], id: string): Der | undefined =>
  extensions.find(one => isOid(read(one.content)[0], id))

export function partsOf(certificate: X509Certificate): { readonly subject: Buffer; readonly extensions: readonly Der[] } {
  const [content] = within(certificate.raw)
  // The fields after the version are the serial number, algorithm, issuer, validity period, subject and key.
  const parts = read(content?.content ?? Buffer.of()).filter(({ tag }) => tag !== 0xa0)
  const extensions = parts.find(({ tag }) => tag === 0xa3)
  return { subject: parts[4]?.bytes ?? Buffer.of(), extensions: extensions === undefined ? [] : within(extensions.content) }
}

export function issuerOf(certPem: string): { readonly name: Buffer; readonly keyId: Buffer; readonly notAfterMs: number } {
  const certificate = new X509Certificate(certPem)
  const { subject, extensions } = partsOf(certificate)
  const own = extensionOf(extensions, ids.subjectKey)
  const told = own && read(own.content).at(-1)
  return {
    name: subject,
    keyId:
      told === undefined
        ? keyId(certificate.publicKey.export({ type: 'spki', format: 'der' }))
        : (read(told.content)[0]?.content ?? Buffer.of()),
    notAfterMs: Date.parse(certificate.validTo)
  }
}

function requestOf(pem: string): { readonly subject: Buffer; readonly publicKey: Buffer; readonly names: Buffer | undefined } {
  const [content, algorithm, signature] = within(unwrapped(pem))
  const [, subject, key, attributes] = read(content?.content ?? Buffer.of())
  if (content === undefined || algorithm === undefined || signature === undefined || subject === undefined || key === undefined)
    throw new Error('it is not a certificate request')
  const known = signatures.find(([id]) => isOid(read(algorithm.content)[0], id))
  if (known === undefined) throw new Error('the request is signed with an unsupported algorithm')
  const publicKey = createPublicKey({ key: key.bytes, type: 'spki', format: 'der' })
  if (!verify(known[1], content.bytes, publicKey, signature.content.subarray(1))) throw new Error(forgery)
  const asked = attributes && extensionOf(read(attributes.content), ids.extensionRequest)
  const extensions = asked && within(read(asked.content)[1]?.content ?? Buffer.of())
  return { subject: subject.bytes, publicKey: key.bytes, names: extensions && extensionOf(extensions, ids.alternativeNames)?.bytes }
}
