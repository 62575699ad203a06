// Creates a CA, the API server's serving certificate and the administrator's client certificate, in a directory that only its owner can
// read.
//
// They are reused while they are valid and cover the requested names. A new CA also replaces everything that the old one signed.

import { createPublicKey, sign, X509Certificate } from 'node:crypto'
import { chmodSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { isIP } from 'node:net'
import { join } from 'node:path'
import { type Issued, makeAuthority, makeLeaf, type Subject } from '../../io/crypto/node/x509/index.js'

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
  readonly authority: Issued
  readonly server: Issued
  /** The client certificate of the user `kubernetes-admin` in the group `system:masters`. */
  readonly admin: Issued
  /** The serving certificate of all kubelets. As in upstream, clients do not check whose certificate it is. */
  readonly kubelet: Issued
  /** The client certificate that API servers present to kubelets. */
  readonly kubeletClient: Issued
  /**
   * The client certificate that API servers present to aggregated API servers. Its CA signs nothing else, because the
   * holder of such a certificate can act as any user.
   */
  readonly frontProxy: Issued & { readonly caPem: string }
  readonly frontProxyAuthority: Issued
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
  const signer = (file: string, given: Issued | undefined): Issued => {
    const kept = read(directory, file)
    if (given !== undefined) return kept?.certPem === given.certPem && kept.keyPem === given.keyPem ? kept : write(directory, file, given)
    if (kept !== undefined && isGood(kept, undefined, [], nowMs)) return kept
    return write(directory, file, makeAuthority(period(nowMs, authorityDays)))
  }
  const authority = signer('ca', shared?.authority)
  const leaf = (file: string, covered: readonly string[], subject: Subject, by = authority): Issued => {
    const found = read(directory, file)
    if (found !== undefined && isGood(found, by, covered, nowMs)) return found
    return write(directory, file, makeLeaf(by, subject, period(nowMs, leafDays)))
  }
  const server = leaf('apiserver', names, { commonName: 'kube-apiserver', organizations: [], hosts: names })
  const admin = leaf('admin', [], { commonName: 'kubernetes-admin', organizations: ['system:masters'], hosts: [] })
  const kubelet = leaf('kubelet', kubeletNames, { commonName: 'kubelet', organizations: [], hosts: kubeletNames })
  const client = { commonName: 'kube-apiserver-kubelet-client', organizations: ['system:masters'], hosts: [] }
  const kubeletClient = leaf('apiserver-kubelet-client', [], client)
  const proxyAuthority = signer('front-proxy-ca', shared?.frontProxyAuthority)
  const proxy = { commonName: 'front-proxy-client', organizations: [], hosts: [] }
  const frontProxy = { ...leaf('front-proxy-client', [], proxy, proxyAuthority), caPem: proxyAuthority.certPem }
  return { caPem: authority.certPem, authority, server, admin, kubelet, kubeletClient, frontProxy, frontProxyAuthority: proxyAuthority }
}

/** Issues a serving certificate for a server that the user runs on this machine. */
export const certifyServer = ({ authority }: Pki, nowMs: number): Issued =>
  makeLeaf(authority, { commonName: 'localhost', organizations: [], hosts: localNames }, period(nowMs, leafDays))

/** The user and groups in a client certificate. */
export interface ClientName {
  readonly user: string
  readonly groups: readonly string[]
}

export const certifyClient = ({ authority }: Pki, { user, groups }: ClientName, nowMs: number): Issued =>
  makeLeaf(authority, { commonName: user, organizations: groups, hosts: [] }, period(nowMs, leafDays))

/** Returns a bearer token for a user and its groups. The API server checks it in `program-tokens.ts`. */
export function programToken(signingKeyPem: string, { user, groups }: ClientName): string {
  const text = `kabuki-program.${Buffer.from(JSON.stringify({ user, groups })).toString('base64url')}`
  return `${text}.${sign('sha256', Buffer.from(text), { key: signingKeyPem, dsaEncoding: 'ieee-p1363' }).toString('base64url')}`
}

// Certificates are backdated by five minutes, so that they are valid on machines whose clock is slightly behind.
const period = (nowMs: number, days: number): { readonly notBefore: Date; readonly notAfter: Date } => ({
  notBefore: new Date(nowMs - 5 * 60_000),
  notAfter: new Date(nowMs + days * dayMs)
})

function isGood(issued: Issued, authority: Issued | undefined, names: readonly string[], nowMs: number): boolean {
  try {
    const certificate = new X509Certificate(issued.certPem)
    if (Date.parse(certificate.validFrom) > nowMs || Date.parse(certificate.validTo) < nowMs + renewBeforeMs) return false
    const key = createPublicKey(issued.keyPem).export({ type: 'spki', format: 'pem' })
    if (certificate.publicKey.export({ type: 'spki', format: 'pem' }) !== key) return false
    const signer = new X509Certificate((authority ?? issued).certPem)
    if (!certificate.checkIssued(signer) || !certificate.verify(signer.publicKey)) return false
    return names.every(name => (isIP(name) > 0 ? certificate.checkIP(name) : certificate.checkHost(name)) !== undefined)
  } catch {
    return false
  }
}

function read(directory: string, name: string): Issued | undefined {
  try {
    return {
      certPem: readFileSync(join(directory, `${name}.crt`), 'utf8'),
      keyPem: readFileSync(join(directory, `${name}.key`), 'utf8')
    }
  } catch {
    return undefined
  }
}

/** Writes the key, and then the certificate. A crash in between leaves a mismatched pair, which the next start regenerates. */
function write(directory: string, name: string, issued: Issued): Issued {
  replace(join(directory, `${name}.key`), issued.keyPem)
  replace(join(directory, `${name}.crt`), issued.certPem)
  return issued
}

export function replace(path: string, text: string): void {
  const fresh = `${path}.${process.pid}.tmp`
  writeFileSync(fresh, text, { mode: 0o600 })
  renameSync(fresh, path)
}
