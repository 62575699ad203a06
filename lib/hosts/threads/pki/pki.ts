// Creates a CA, the API server's serving certificate and the administrator's client certificate, in a directory that
// only its owner can read.
//
// They are reused while they are valid and cover the requested names. A new CA also replaces everything that the old
// one signed.

import { createPublicKey, sign, X509Certificate } from 'node:crypto'
import { chmodSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { isIP } from 'node:net'
import { join } from 'node:path'
import type { KeyPair } from '../../../io/crypto/index.js'
import { type LeafSubject, makeAuthority, makeLeaf } from '../../../io/crypto/node/x509/index.js'
import { replaceFile } from '../../../runtime/platform/index.js'

export interface PkiOptions {
  readonly directory: string
  /**
   * Additional names and addresses of the API server, such as the first address of the service range and the addresses
   * that other machines use.
   */
  readonly hosts?: readonly string[]
  readonly nowMs: number
  /** The CAs that several kabuki processes share. They are never regenerated. */
  readonly shared?: Pick<Pki, 'authority' | 'frontProxyAuthority'> | undefined
}

export interface Pki {
  readonly caPem: string
  /** The cluster's CA, which signs the certificates that the cluster issues. */
  readonly authority: KeyPair
  readonly server: KeyPair
  /** The client certificate of the user `kubernetes-admin` in the group `system:masters`. */
  readonly admin: KeyPair
  /** The serving certificate of all kubelets. As in upstream, clients do not check whose certificate it is. */
  readonly kubelet: KeyPair
  /** The client certificate that API servers present to kubelets. */
  readonly kubeletClient: KeyPair
  /**
   * The client certificate that API servers present to aggregated API servers. Its CA signs nothing else, because the
   * holder of such a certificate can act as any user.
   */
  readonly frontProxy: KeyPair & { readonly caPem: string }
  readonly frontProxyAuthority: KeyPair
}

const dayMs = 86_400_000
const authorityDays = 3650 // As in kubeadm, a CA is valid for ten years and a leaf certificate for one.
const leafDays = 365
/** Certificates that would expire this soon are renewed. */
const renewBeforeMs = 30 * dayMs

const serverNames = [
  'localhost',
  'kubernetes',
  'kubernetes.default',
  'kubernetes.default.svc',
  'kubernetes.default.svc.cluster.local',
  '127.0.0.1',
  '::1'
]

const localNames = ['localhost', '127.0.0.1']
const kubeletNames = ['kubelet', ...localNames]

export function ensurePki({ directory, hosts = [], nowMs, shared }: PkiOptions): Pki {
  mkdirSync(directory, { recursive: true, mode: 0o700 })
  chmodSync(directory, 0o700)
  const names = [...new Set([...serverNames, ...hosts])]
  const ensureAuthority = (file: string, provided: KeyPair | undefined): KeyPair => {
    const stored = readKeyPair(directory, file)
    if (provided !== undefined)
      return stored?.certPem === provided.certPem && stored.keyPem === provided.keyPem
        ? stored
        : writeKeyPair(directory, file, provided)
    if (stored !== undefined && isIssuedBy(stored, stored) && isCurrent(stored, [], nowMs)) return stored
    return writeKeyPair(directory, file, makeAuthority(validityPeriod(nowMs, authorityDays)))
  }
  const authority = ensureAuthority('ca', shared?.authority)
  const ensureLeaf = (file: string, covered: readonly string[], subject: LeafSubject, issuer = authority): KeyPair => {
    const stored = readKeyPair(directory, file)
    const found = stored !== undefined && isIssuedBy(stored, issuer) ? stored : undefined
    if (found !== undefined && isCurrent(found, covered, nowMs)) return found
    // A renewal keeps the key, because the API server's key also signs service account tokens.
    return writeKeyPair(directory, file, makeLeaf(issuer, subject, validityPeriod(nowMs, leafDays), found?.keyPem))
  }
  const server = ensureLeaf('apiserver', names, { commonName: 'kube-apiserver', organizations: [], hosts: names })
  const admin = ensureLeaf('admin', [], {
    commonName: 'kubernetes-admin',
    organizations: ['system:masters'],
    hosts: []
  })
  const kubelet = ensureLeaf('kubelet', kubeletNames, { commonName: 'kubelet', organizations: [], hosts: kubeletNames })
  const client = { commonName: 'kube-apiserver-kubelet-client', organizations: ['system:masters'], hosts: [] }
  const kubeletClient = ensureLeaf('apiserver-kubelet-client', [], client)
  const proxyAuthority = ensureAuthority('front-proxy-ca', shared?.frontProxyAuthority)
  const proxy = { commonName: 'front-proxy-client', organizations: [], hosts: [] }
  const frontProxy = { ...ensureLeaf('front-proxy-client', [], proxy, proxyAuthority), caPem: proxyAuthority.certPem }
  return {
    caPem: authority.certPem,
    authority,
    server,
    admin,
    kubelet,
    kubeletClient,
    frontProxy,
    frontProxyAuthority: proxyAuthority
  }
}

/** Issues a serving certificate for a server that the user runs on this machine. */
export const certifyServer = ({ authority }: Pki, nowMs: number): KeyPair =>
  makeLeaf(
    authority,
    { commonName: 'localhost', organizations: [], hosts: localNames },
    validityPeriod(nowMs, leafDays)
  )

/** The user and groups in a client certificate. */
export interface ClientIdentity {
  readonly user: string
  readonly groups: readonly string[]
  /** The private key to certify. The default is a new one. */
  readonly keyPem?: string
}

export const issueClientCertificate = (
  { authority }: Pki,
  { user, groups, keyPem }: ClientIdentity,
  nowMs: number
): KeyPair =>
  makeLeaf(authority, { commonName: user, organizations: groups, hosts: [] }, validityPeriod(nowMs, leafDays), keyPem)

/** Returns a bearer token for a user and its groups. The API server checks it in `tokens-for-programs-on-host.ts`. */
export function programToken(signingKeyPem: string, { user, groups }: ClientIdentity): string {
  const text = `kabuki-program.${Buffer.from(JSON.stringify({ user, groups })).toString('base64url')}`
  return `${text}.${sign('sha256', Buffer.from(text), { key: signingKeyPem, dsaEncoding: 'ieee-p1363' }).toString('base64url')}`
}

// Certificates are backdated by five minutes, so that they are valid on machines whose clock is slightly behind.
const validityPeriod = (nowMs: number, days: number): { readonly notBefore: Date; readonly notAfter: Date } => ({
  notBefore: new Date(nowMs - 5 * 60_000),
  notAfter: new Date(nowMs + days * dayMs)
})

/** Returns whether the certificate belongs to its key, and was signed by that CA. */
function isIssuedBy(issued: KeyPair, authority: KeyPair): boolean {
  try {
    const certificate = new X509Certificate(issued.certPem)
    const key = createPublicKey(issued.keyPem).export({ type: 'spki', format: 'pem' })
    if (certificate.publicKey.export({ type: 'spki', format: 'pem' }) !== key) return false
    const signer = new X509Certificate(authority.certPem)
    return certificate.checkIssued(signer) && certificate.verify(signer.publicKey)
  } catch {
    return false
  }
}

function isCurrent({ certPem }: KeyPair, names: readonly string[], nowMs: number): boolean {
  const certificate = new X509Certificate(certPem)
  if (Date.parse(certificate.validFrom) > nowMs || Date.parse(certificate.validTo) < nowMs + renewBeforeMs) return false
  return names.every(name => (isIP(name) > 0 ? certificate.checkIP(name) : certificate.checkHost(name)) !== undefined)
}

function readKeyPair(directory: string, name: string): KeyPair | undefined {
  try {
    return {
      certPem: readFileSync(join(directory, `${name}.crt`), 'utf8'),
      keyPem: readFileSync(join(directory, `${name}.key`), 'utf8')
    }
  } catch {
    return undefined
  }
}

/**
 * Writes the key, and then the certificate. A crash in between leaves a mismatched pair, which the next start
 * regenerates.
 */
function writeKeyPair(directory: string, name: string, issued: KeyPair): KeyPair {
  writeFileAtomically(join(directory, `${name}.key`), issued.keyPem)
  writeFileAtomically(join(directory, `${name}.crt`), issued.certPem)
  return issued
}

export function writeFileAtomically(path: string, text: string): void {
  const tempPath = `${path}.${process.pid}.tmp`
  writeFileSync(tempPath, text, { mode: 0o600 })
  replaceFile(tempPath, path)
}
