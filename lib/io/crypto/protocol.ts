// secrets: a port for what must cost time, and for what nobody may guess: hashes of passwords, tokens, signatures.
//
// A hash is ASCII text that says how it was made, with a salt of its own: the same password never gives the same hash twice. A password
// is in the request, and nowhere else.

import type { PortKind } from '../../runtime/actor/index.js'

export const cryptoPort: PortKind<CryptoProtocol> = { name: 'secrets' }

export interface CryptoProtocol {
  /** Refused `overloaded` while `hashesMax` are being made. */
  hash(secret: { readonly password: string }): string
  /** False, too, of a hash that is none. Refused `overloaded` as `hash`. */
  matches(secret: { readonly password: string; readonly hash: string }): boolean
  /** Letters, at least 96 bits of chance. */
  token(): string
  /** A key that nobody has yet: 32 bytes of chance, in base64. */
  key(): string
  /** The signature of a text by a key on P-256 or of RSA, as JSON Web Signatures have it (RFC 7518: ES256, RS256): base64url. Refused `invalid`: no such key. */
  sign(order: { readonly keyPem: string; readonly text: string }): string
  /** Whether it is that key's signature of that text. The public key alone will do. */
  isSigned(order: { readonly keyPem: string; readonly text: string; readonly signature: string }): boolean
  /** The same of a key and an algorithm of somebody else's: a JSON Web Key (RFC 7517), and `ES256` to `ES512`, `RS256` or `PS256` and so on. */
  isSignedBy(order: SignedOrder): boolean
  /** A new key, and a certificate of it for these names and addresses. Nobody's authority signs it. */
  certificate(of: { readonly hosts: readonly string[] }): { readonly certPem: string; readonly keyPem: string }
  /** A certificate as ordered, of a new key. Refused `invalid`, with what is wrong with the order; `overloaded` as `hash`. */
  issue(order: IssueOrder): IssuedCertificate
  /** What a certificate says. Refused `invalid`: it is none, or not of that key. */
  examine(of: ExaminedCertificate): CertificateFacts
  /** What others check its signatures by. Refused `invalid`: no such key. */
  publicKey(of: { readonly keyPem: string }): PublicKey
  /** The certificate that was requested, in PEM. Refused `invalid`: that is no request, or not signed by its own key. */
  certify(order: CertificateOrder): string
  /** Whether a request in PEM is not signed by its own key. False, too, if its algorithm is not known here: another signer may know it. */
  isForged(of: { readonly requestPem: string }): boolean
  /** Each piece encrypted, never twice the same. Refused `invalid`: that is no key for it. */
  seal(order: SealOrder): readonly Uint8Array[]
  /** Each piece as it was; a text says why this key does not open it. Refused `invalid`: that is no key for it. */
  unseal(order: SealOrder): readonly (Uint8Array | string)[]
}

/** `seedgcm`: as `aesgcm`, with a key for each piece that is made of the secret and of chance: kms v2 has it so. */
export type Cipher = 'aescbc' | 'aesgcm' | 'secretbox' | 'seedgcm'

export interface SealOrder {
  readonly cipher: Cipher
  /** In base64: 16, 24 or 32 bytes; for a secretbox or a seed 32. */
  readonly secret: string
  readonly pieces: readonly SealPiece[]
}

export interface SealPiece {
  readonly bytes: Uint8Array
  /** What it belongs to, a character a byte. With `aesgcm` it opens only there. */
  readonly context: string
}

export interface CertificateOrder {
  /** The authority's own certificate and its key, on P-256. */
  readonly authority: { readonly certPem: string; readonly keyPem: string }
  /** PKCS #10. */
  readonly requestPem: string
  /** As Kubernetes names them: `client auth`. */
  readonly usages: readonly string[]
  readonly fromMs: number
  /** It never outlives its authority. */
  readonly untilMs: number
}

export interface IssueOrder {
  /** Who signs it, with those above it. Absent: its own key does. */
  readonly authority?: KeyPair & { readonly caPem?: string }
  readonly subject: CertificateSubject
  readonly names: readonly CertificateName[]
  readonly isAuthority: boolean
  /** As Kubernetes names them: `client auth`. */
  readonly usages: readonly string[]
  /** `sizeBits`: of RSA 2048 to 8192, of ECDSA 256, 384 or 521; Ed25519 has one size. `keyPem`: no new one is made. */
  readonly key: {
    readonly algorithm: 'RSA' | 'ECDSA' | 'Ed25519'
    readonly sizeBits: number
    readonly encoding: 'PKCS1' | 'PKCS8'
    readonly keyPem?: string
  }
  readonly fromMs: number
  readonly untilMs: number
}

export interface KeyPair {
  readonly certPem: string
  readonly keyPem: string
}

/** RFC 5280's attributes of a name, by Go's words. */
export type CertificateSubject = Partial<Readonly<Record<SubjectPart, readonly string[]>>>
export type SubjectPart =
  | 'countries'
  | 'organizations'
  | 'organizationalUnits'
  | 'localities'
  | 'provinces'
  | 'streetAddresses'
  | 'postalCodes'
  | 'commonName'
  | 'serialNumber'

/** Whom it is good for. */
export interface CertificateName {
  readonly kind: 'dns' | 'email' | 'uri' | 'ip'
  readonly value: string
}

export interface IssuedCertificate extends KeyPair {
  /** The highest authority that is known. `certPem` has those between it and the certificate. */
  readonly caPem: string
}

export interface ExaminedCertificate extends KeyPair {
  /** What it should be. */
  readonly order?: Pick<IssueOrder, 'subject' | 'names' | 'isAuthority' | 'usages' | 'key'>
}

export interface CertificateFacts {
  readonly fromMs: number
  readonly untilMs: number
  readonly isAuthority: boolean
  /** What is not as ordered. */
  readonly differs: readonly ('subject' | 'names' | 'isAuthority' | 'usages' | 'key')[]
}

export interface SignedOrder {
  readonly jwk: Readonly<Record<string, unknown>>
  readonly algorithm: string
  readonly text: string
  readonly signature: string
}

export interface PublicKey {
  /** The SHA-256 of the key in DER: base64url, without its end. */
  readonly id: string
  readonly algorithm: 'ES256' | 'RS256'
  /** As JSON Web Keys have it: `kty`, and `crv`, `x`, `y` or `n`, `e`. */
  readonly jwk: Readonly<Record<string, string>>
}

/** At once. Each takes some 50 ms of a processor and 16 MiB. */
export const hashesMax = 64
export const tokenLength = 20
export const tokenLetters = 'abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ' // 5.7 bits each.
