// Defines the messages of the crypto port that issue and inspect X.509 certificates and certificate signing requests
// (CSRs).

export interface X509Protocol {
  /** Generates a key and a certificate for these host names and addresses. No trusted CA signs the certificate. */
  certificate(request: { readonly hosts: readonly string[] }): KeyPair
  /**
   * Generates a key and issues a certificate that matches the spec. Rejects with `invalid` and the reason if the spec
   * is wrong, and with `overloaded` while `concurrentHashesMax` hashes or keys are in progress.
   */
  issue(spec: IssueCertificateRequest): IssuedCertificate
  /** Parses a certificate. Rejects with `invalid` if it is malformed or does not match the private key. */
  examine(request: ExamineCertificateRequest): CertificateInfo
  /**
   * Signs a CSR and returns the certificate in PEM. Rejects with `invalid` if the CSR is malformed or is not signed by
   * its own key.
   */
  certify(request: SignCsrRequest): string
  /**
   * Returns true if a CSR in PEM is not signed by its own key. For an unsupported algorithm it returns false, because
   * another signer may support it. If `needsProof` is set, any CSR that cannot be verified counts as forged.
   */
  isForged(request: { readonly requestPem: string; readonly needsProof?: boolean }): boolean
  /** Generates a key and a CSR with an empty subject. Rejects in the same cases as `issue`. */
  stubRequest(key: KeySpec): StubCsr
}

export type KeySpec = Omit<IssueCertificateRequest['key'], 'encoding'>

export interface StubCsr {
  /** The private key in PKCS #8 format. */
  readonly keyPem: string
  /** The PKCS #10 request, as DER in base64. */
  readonly request: string
}

export interface SignCsrRequest {
  /** The CA's certificate and its P-256 key. */
  readonly authority: KeyPair
  /** The CSR in PKCS #10 format. */
  readonly requestPem: string
  /** The key usages by their Kubernetes names, such as `client auth`. */
  readonly usages: readonly string[]
  readonly fromMs: number
  /** The expiry time. It is capped at the expiry time of the CA's certificate. */
  readonly untilMs: number
}

export interface IssueCertificateRequest {
  /** The signing CA and its chain. Without it, the certificate is self-signed. */
  readonly authority?: KeyPair & { readonly caPem?: string }
  readonly subject: CertificateSubject
  readonly names: readonly SubjectAltName[]
  readonly isAuthority: boolean
  /** The key usages by their Kubernetes names, such as `client auth`. */
  readonly usages: readonly string[]
  /**
   * The key to generate. `sizeBits` is 2048 to 8192 for RSA, is 256, 384 or 521 for ECDSA, and is ignored for Ed25519.
   * If `keyPem` is set, that key is used instead of a new one.
   */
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

/** The attributes of a distinguished name (RFC 5280), named as in Go. */
export type CertificateSubject = Partial<Readonly<Record<SubjectAttribute, readonly string[]>>>
export type SubjectAttribute =
  | 'countries'
  | 'organizations'
  | 'organizationalUnits'
  | 'localities'
  | 'provinces'
  | 'streetAddresses'
  | 'postalCodes'
  | 'commonName'
  | 'serialNumber'

/** A name or address that the certificate is valid for. */
export interface SubjectAltName {
  readonly kind: 'dns' | 'email' | 'uri' | 'ip'
  readonly value: string
}

export interface IssuedCertificate extends KeyPair {
  /** The topmost known CA certificate. Intermediate certificates are included in `certPem`. */
  readonly caPem: string
}

export interface ExamineCertificateRequest extends KeyPair {
  /** The spec to compare the certificate with. */
  readonly order?: Pick<IssueCertificateRequest, 'subject' | 'names' | 'isAuthority' | 'usages' | 'key'>
}

export interface CertificateInfo {
  readonly fromMs: number
  readonly untilMs: number
  readonly isAuthority: boolean
  /** The fields in which the certificate differs from the expected spec. */
  readonly differs: readonly ('subject' | 'names' | 'isAuthority' | 'usages' | 'key')[]
}
