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
import type { SignCsrRequest, StubCsr } from '../../index.js'
import {
  bitString,
  contextSpecific,
  type Der,
  decodePem,
  der,
  derTrue,
  encodePem,
  namedBitList,
  octetString,
  oid,
  parseChildren,
  parseValues,
  sequence,
  set,
  tags,
  time
} from './der.js'

export interface CertificateAndKey {
  readonly certPem: string
  readonly keyPem: string
}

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
  /** The issuer's name, encoded exactly as in the issuer's own certificate. */
  readonly issuer: Uint8Array
  readonly subject: Uint8Array
  readonly publicKey: Uint8Array
  readonly extensions: readonly Uint8Array[]
}

export const oids = {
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
/**
 * The supported signature algorithms, as pairs of OID and digest. The digest is null if it is built into the algorithm.
 */
const signatureAlgorithms: readonly (readonly [string, string | null])[] = [
  ['1.2.840.10045.4.3.2', 'sha256'],
  ['1.2.840.10045.4.3.3', 'sha384'],
  ['1.2.840.10045.4.3.4', 'sha512'],
  ['1.2.840.113549.1.1.11', 'sha256'],
  ['1.2.840.113549.1.1.12', 'sha384'],
  ['1.2.840.113549.1.1.13', 'sha512'],
  ['1.3.101.112', null]
]

export function makeAuthority(period: ValidityPeriod): CertificateAndKey {
  const { privateKey, publicKey } = makeKeys()
  const name = encodeName({ commonName: 'kubernetes', organizations: [] })
  const extensions = [
    extension(oids.constraints, sequence(derTrue), true),
    extension(oids.keyUsage, namedBitList([0, certSign, crlSign]), true),
    extension(oids.subjectKey, octetString(keyId(publicKey)))
  ]
  const content = { issuer: name, subject: name, publicKey, extensions, ...period }
  return { certPem: signCertificate(content, privateKey), keyPem: pemOf(privateKey) }
}

export function makeLeaf(
  authority: CertificateAndKey,
  { commonName, organizations, hosts }: LeafSubject,
  period: ValidityPeriod,
  keyPem?: string
): CertificateAndKey {
  const { privateKey, publicKey } =
    keyPem === undefined
      ? makeKeys()
      : {
          privateKey: createPrivateKey(keyPem),
          publicKey: createPublicKey(keyPem).export({ type: 'spki', format: 'der' })
        }
  const issuer = issuerOf(authority.certPem)
  const extensions = [
    extension(oids.constraints, sequence(), true),
    extension(oids.keyUsage, namedBitList([0]), true),
    extension(oids.extendedKeyUsage, encodeExtendedKeyUsages([hosts.length > 0 ? 'server auth' : 'client auth'])),
    extension(oids.authorityKey, sequence(contextSpecific(0, issuer.keyId, true))),
    ...(hosts.length === 0 ? [] : [extension(oids.alternativeNames, sequence(...hosts.map(alternativeName)))])
  ]
  const content = {
    issuer: issuer.name,
    subject: encodeName({ commonName, organizations }),
    publicKey,
    extensions,
    ...period
  }
  return { certPem: signCertificate(content, createPrivateKey(authority.keyPem)), keyPem: pemOf(privateKey) }
}

const selfSignedValidityMs = 365 * 86_400_000

export function selfSigned(hosts: readonly string[]): CertificateAndKey {
  const period = {
    notBefore: new Date(Date.now() - selfSignedValidityMs),
    notAfter: new Date(Date.now() + selfSignedValidityMs)
  }
  return makeLeaf(makeAuthority(period), { commonName: hosts[0] ?? '', organizations: [], hosts: [...hosts] }, period)
}

/**
 * Issues a certificate with the subject, key and alternative names of a CSR. Throws a descriptive error if the CSR is
 * invalid.
 */
export function signCsr({ authority, requestPem, usages, fromMs, untilMs }: SignCsrRequest): string {
  const { subject, publicKey, names } = parseCsr(requestPem)
  const issuer = issuerOf(authority.certPem)
  const extensions = [
    extension(oids.constraints, sequence(), true),
    ...usageExtensions(usages),
    extension(oids.authorityKey, sequence(contextSpecific(0, issuer.keyId, true))),
    ...(names === undefined ? [] : [names])
  ]
  const period = validityPeriodOf(fromMs, Math.min(untilMs, issuer.notAfterMs))
  return signCertificate(
    { issuer: issuer.name, subject, publicKey, extensions, ...period },
    createPrivateKey(authority.keyPem)
  )
}

export function createStubCsr(key: KeyObject): StubCsr {
  const { algorithm, digest } = signatureAlgorithmFor(key)
  const publicKey = createPublicKey(key).export({ type: 'spki', format: 'der' })
  const content = sequence(der(tags.integer, Buffer.of(0)), sequence(), publicKey, contextSpecific(0, Buffer.of()))
  return {
    keyPem: pemOf(key),
    request: sequence(content, algorithm, bitString(sign(digest, content, key))).toString('base64')
  }
}

const badSignatureMessage = 'the request is not signed by its own key'

export function isForged(requestPem: string, needsProof = false): boolean {
  try {
    parseCsr(requestPem)
    return false
  } catch (error) {
    return needsProof || (error as Error).message === badSignatureMessage
  }
}

/**
 * The period starts no later than the real time, because the cluster's clock may be ahead of the clock that programs
 * use to validate certificates.
 */
export const validityPeriodOf = (fromMs: number, untilMs: number): ValidityPeriod => ({
  notBefore: new Date(Math.min(fromMs, Date.now())),
  notAfter: new Date(untilMs)
})

/** Builds the key usage extensions. An empty extension is omitted, because it would allow no usage at all. */
export function usageExtensions(usages: readonly string[]): readonly Buffer[] {
  const uses = usages.flatMap(usage => getOwn(keyUsages, usage) ?? [])
  const extended = usages.filter(usage => getOwn(extendedKeyUsages, usage) !== undefined)
  return [
    ...(uses.length === 0 ? [] : [extension(oids.keyUsage, namedBitList(uses), true)]),
    ...(extended.length === 0 ? [] : [extension(oids.extendedKeyUsage, encodeExtendedKeyUsages(extended))])
  ]
}

export const isKeyUsage = (name: string): boolean =>
  Object.hasOwn(keyUsages, name) || Object.hasOwn(extendedKeyUsages, name)

export function signCertificate(
  { issuer, subject, publicKey, extensions, notBefore, notAfter }: CertificateContent,
  key: KeyObject
): string {
  const { algorithm, digest } = signatureAlgorithmFor(key)
  const version = contextSpecific(0, der(tags.integer, Buffer.of(2)))
  const period = sequence(time(notBefore), time(notAfter))
  const serial = der(tags.integer, serialNumber())
  const content = sequence(
    version,
    serial,
    algorithm,
    issuer,
    period,
    subject,
    publicKey,
    contextSpecific(3, sequence(...extensions))
  )
  return encodePem('CERTIFICATE', sequence(content, algorithm, bitString(sign(digest, content, key))))
}

/** Chooses the signature algorithm as Go does, with a longer digest for a longer key. */
function signatureAlgorithmFor(key: KeyObject): { readonly algorithm: Buffer; readonly digest: string | null } {
  const { namedCurve, modulusLength = 0 } = key.asymmetricKeyDetails ?? {}
  const rank =
    namedCurve === 'secp521r1' || modulusLength >= 4096
      ? 2
      : namedCurve === 'secp384r1' || modulusLength >= 3072
        ? 1
        : 0
  const index =
    key.asymmetricKeyType === 'ec' ? rank : key.asymmetricKeyType === 'rsa' ? 3 + rank : signatureAlgorithms.length - 1
  const [id, digest] = signatureAlgorithms[index] as (typeof signatureAlgorithms)[number]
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

function encodeName({ commonName, organizations }: Omit<LeafSubject, 'hosts'>): Buffer {
  const attribute = (id: string, text: string): Buffer => set(sequence(oid(id), der(tags.text, Buffer.from(text))))
  return sequence(
    ...organizations.map(name => attribute(oids.organization, name)),
    attribute(oids.commonName, commonName)
  )
}

export const extension = (id: string, value: Buffer, critical = false): Buffer =>
  sequence(oid(id), ...(critical ? [derTrue] : []), octetString(value))
const encodeExtendedKeyUsages = (usages: readonly string[]): Buffer =>
  sequence(...usages.map(usage => oid(extendedKeyUsages[usage] as string)))
const alternativeName = (host: string): Buffer =>
  isIP(host) > 0 ? contextSpecific(7, addressBytes(host), true) : contextSpecific(2, Buffer.from(host), true)

export function addressBytes(address: string): Buffer {
  if (isIPv4(address)) return Buffer.from(address.split('.').map(Number))
  const splitGroups = (text: string): string[] =>
    text === ''
      ? []
      : text
          .split(':')
          .flatMap(group => (isIPv4(group) ? (addressBytes(group).toString('hex').match(/.{4}/g) ?? []) : group))
  const [before = '', after] = address.split('::')
  const [first, last] = [splitGroups(before), splitGroups(after ?? '')]
  const all = [...first, ...Array.from({ length: 8 - first.length - last.length }, () => '0'), ...last]
  return Buffer.from(all.map(group => group.padStart(4, '0')).join(''), 'hex')
}

/** Computes the key identifier, which is the digest of the public key without its algorithm (RFC 5280 §4.2.1.2). */
export const keyId = (publicKey: Buffer): Buffer =>
  createHash('sha1')
    .update(parseChildren(publicKey)[1]?.content.subarray(1) ?? publicKey)
    .digest()

export const isOid = (value: Der | undefined, id: string): boolean => value?.bytes.equals(oid(id)) === true
export const findExtension = (extensions: readonly Der[], id: string): Der | undefined =>
  extensions.find(candidate => isOid(parseValues(candidate.content)[0], id))

export function parseSubjectAndExtensions(certificate: X509Certificate): {
  readonly subject: Buffer
  readonly extensions: readonly Der[]
} {
  const [content] = parseChildren(certificate.raw)
  // The fields after the version are the serial number, algorithm, issuer, validity period, subject and key.
  const fields = parseValues(content?.content ?? Buffer.of()).filter(({ tag }) => tag !== 0xa0)
  const extensions = fields.find(({ tag }) => tag === 0xa3)
  return {
    subject: fields[4]?.bytes ?? Buffer.of(),
    extensions: extensions === undefined ? [] : parseChildren(extensions.content)
  }
}

export function issuerOf(certPem: string): {
  readonly name: Buffer
  readonly keyId: Buffer
  readonly notAfterMs: number
} {
  const certificate = new X509Certificate(certPem)
  const { subject, extensions } = parseSubjectAndExtensions(certificate)
  const keyIdExtension = findExtension(extensions, oids.subjectKey)
  const encodedKeyId = keyIdExtension && parseValues(keyIdExtension.content).at(-1)
  return {
    name: subject,
    keyId:
      encodedKeyId === undefined
        ? keyId(certificate.publicKey.export({ type: 'spki', format: 'der' }))
        : (parseValues(encodedKeyId.content)[0]?.content ?? Buffer.of()),
    notAfterMs: Date.parse(certificate.validTo)
  }
}

function parseCsr(pem: string): {
  readonly subject: Buffer
  readonly publicKey: Buffer
  readonly names: Buffer | undefined
} {
  const [content, algorithm, signature] = parseChildren(decodePem(pem))
  const [, subject, key, attributes] = parseValues(content?.content ?? Buffer.of())
  if (
    content === undefined ||
    algorithm === undefined ||
    signature === undefined ||
    subject === undefined ||
    key === undefined
  )
    throw new Error('it is not a certificate request')
  const supported = signatureAlgorithms.find(([id]) => isOid(parseValues(algorithm.content)[0], id))
  if (supported === undefined) throw new Error('the request is signed with an unsupported algorithm')
  const publicKey = createPublicKey({ key: key.bytes, type: 'spki', format: 'der' })
  if (!verify(supported[1], content.bytes, publicKey, signature.content.subarray(1)))
    throw new Error(badSignatureMessage)
  const extensionRequest = attributes && findExtension(parseValues(attributes.content), oids.extensionRequest)
  const extensions = extensionRequest && parseChildren(parseValues(extensionRequest.content)[1]?.content ?? Buffer.of())
  return {
    subject: subject.bytes,
    publicKey: key.bytes,
    names: extensions && findExtension(extensions, oids.alternativeNames)?.bytes
  }
}
