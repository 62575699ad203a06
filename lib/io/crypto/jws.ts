// Defines the messages of the crypto port that create and verify the JSON Web Signatures (JWS) of tokens.

export interface JwsProtocol {
  /**
   * Signs the text with a P-256 or RSA key (ES256 or RS256 of RFC 7518), and returns the signature in base64url.
   * Rejects with `invalid` if the key is not valid.
   */
  sign(request: { readonly keyPem: string; readonly text: string }): string
  /** Verifies that the text was signed with the key. `keyPem` may be the private key or the public key. */
  isSigned(request: { readonly keyPem: string; readonly text: string; readonly signature: string }): boolean
  /**
   * Verifies a signature with another issuer's JSON Web Key (RFC 7517). The algorithm is `ES256`, `RS256`, `PS256`, or
   * one of their 384 and 512 variants.
   */
  isSignedBy(request: JwkVerifyRequest): boolean
  /**
   * Returns the public key that verifies the signatures of a private key. Rejects with `invalid` if the key is not
   * valid.
   */
  publicKey(request: { readonly keyPem: string }): PublicKey
}

export interface JwkVerifyRequest {
  readonly jwk: Readonly<Record<string, unknown>>
  readonly algorithm: string
  readonly text: string
  readonly signature: string
}

export interface PublicKey {
  /** The SHA-256 hash of the DER-encoded key, in base64url without padding. */
  readonly id: string
  readonly algorithm: 'ES256' | 'RS256'
  /** The key as a JSON Web Key. It has `kty`, and either `crv`, `x` and `y`, or `n` and `e`. */
  readonly jwk: Readonly<Record<string, string>>
}
