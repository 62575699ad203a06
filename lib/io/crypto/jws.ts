// JWS: JSON Web Signatures, as tokens carry them, and the keys that check them.

export interface JwsProtocol {
  /** The signature of a text by a key on P-256 or of RSA, as JSON Web Signatures have it (RFC 7518: ES256, RS256): base64url. Refused `invalid`: no such key. */
  sign(order: { readonly keyPem: string; readonly text: string }): string
  /** Whether it is that key's signature of that text. The public key alone will do. */
  isSigned(order: { readonly keyPem: string; readonly text: string; readonly signature: string }): boolean
  /** The same of a key and an algorithm of somebody else's: a JSON Web Key (RFC 7517), and `ES256` to `ES512`, `RS256` or `PS256` and so on. */
  isSignedBy(order: SignedOrder): boolean
  /** What others check its signatures by. Refused `invalid`: no such key. */
  publicKey(of: { readonly keyPem: string }): PublicKey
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
