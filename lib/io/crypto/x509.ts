// X.509: certificates that are issued, requested and examined.

export interface X509Protocol {
  /** A new key, and a certificate of it for these names and addresses. Nobody's authority signs it. */
  certificate(of: { readonly hosts: readonly string[] }): KeyPair
  /** A certificate as ordered, of a new key. Refused `invalid`, with what is wrong with the order; `overloaded` while `hashesMax` hashes or keys are being made. */
  issue(order: IssueOrder): IssuedCertificate
  /** What a certificate says. Refused `invalid`: it is none, or not of that key. */
  examine(of: ExaminedCertificate): CertificateFacts
  /** The certificate that was requested, in PEM. Refused `invalid`: that is no request, or not signed by its own key. */
  certify(order: CertificateOrder): string
  /** Whether a request in PEM is not signed by its own key. False, too, if its algorithm is not known here: another signer may know it. With `needsProof` that is true. */
  isForged(of: { readonly requestPem: string; readonly needsProof?: boolean }): boolean
  /** A new key, and a request for it that names nobody. Refused as `issue` is. */
  stubRequest(key: KeyOrder): StubRequest
}

export type KeyOrder = Omit<IssueOrder['key'], 'encoding'>

export interface StubRequest {
  /** PKCS #8. */
  readonly keyPem: string
  /** PKCS #10, as DER in base64. */
  readonly request: string
}

export interface CertificateOrder {
  /** The authority's own certificate and its key, on P-256. */
  readonly authority: KeyPair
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
