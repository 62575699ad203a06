// Chooses the API's serving certificate, trusted client CAs and token signing keys, from the cluster's own and the user's. Creating a CA
// takes a third of a second, so it is skipped if the user provides everything and needs no administrator.

import * as path from 'node:path'
import { createSecureContext } from 'node:tls'
import { ensurePki, type Pki } from './pki.js'

export interface BroughtCredentials {
  /** What the API shows instead of a certificate of the cluster's: --tls-cert-file and --tls-private-key-file. */
  readonly server?: { readonly certPem: string; readonly keyPem: string }
  /** Whose certificates say who a client is, besides the cluster's own: --client-ca-file. */
  readonly clientCaPem?: string
  /** From --service-account-signing-key-file and --service-account-issuer. The first issuer signs tokens; all are accepted. */
  readonly tokens?: { readonly signingKeyPem: string; readonly issuers: readonly string[] }
  /** Without one there is no kubeconfig either, and no page. Default: true. */
  readonly hasAdministrator?: boolean
}

/** What all members of a cluster have alike. */
export interface SharedKeys extends Pick<Pki, 'authority' | 'frontProxyAuthority'> {
  readonly signingKeyPem: string
}

/** Where a member keeps them. */
export const sharedKeysFile = (dataDir: string): string => path.join(dataDir, 'pki', 'member-keys.json')

export interface Credentials {
  readonly tls: { readonly certPem: string; readonly keyPem: string; readonly clientCaPem: string }
  /** By which clients know the API. */
  readonly rootCaPem: string
  readonly signingKeyPem: string
  readonly issuers: readonly string[] | undefined
  readonly pki: Pki | undefined
}

export async function credentialsOf(
  brought: BroughtCredentials,
  dataDir: string,
  hosts: readonly string[],
  shared?: SharedKeys
): Promise<Credentials> {
  const { server, clientCaPem, tokens } = brought
  if (server !== undefined) checkPair(server)
  if (brought.hasAdministrator === false && server !== undefined && clientCaPem !== undefined && tokens !== undefined)
    return { tls: { ...server, clientCaPem }, rootCaPem: server.certPem, ...tokens, pki: undefined }
  const pki = await ensurePki({ directory: path.join(dataDir, 'pki'), hosts, nowMs: Date.now(), shared })
  return {
    tls: { ...(server ?? pki.server), clientCaPem: joined(pki.caPem, clientCaPem) },
    // Go's clients trust a certificate that they are told to, whoever signed it.
    rootCaPem: joined(pki.caPem, server?.certPem),
    signingKeyPem: tokens?.signingKeyPem ?? shared?.signingKeyPem ?? pki.server.keyPem,
    issuers: tokens?.issuers,
    pki
  }
}

function checkPair({ certPem, keyPem }: NonNullable<BroughtCredentials['server']>): void {
  try {
    createSecureContext({ cert: certPem, key: keyPem })
  } catch (error) {
    throw new Error(`the API's certificate and its key cannot be used: ${(error as Error).message}`)
  }
}

const joined = (own: string, other: string | undefined): string => (other === undefined ? own : `${own.trimEnd()}\n${other}`)
