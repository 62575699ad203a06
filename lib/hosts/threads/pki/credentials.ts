// Chooses the API's serving certificate, trusted client CAs and token signing keys, from the cluster's own and the
// user's. Creating a CA takes a third of a second, so it is skipped if the user provides everything and needs no
// administrator.

import * as path from 'node:path'
import { createSecureContext } from 'node:tls'
import { ensurePki, type Pki } from './pki.js'

export interface ProvidedCredentials {
  /**
   * The API's serving certificate, from --tls-cert-file and --tls-private-key-file. It replaces the one that the
   * cluster would issue.
   */
  readonly server?: { readonly certPem: string; readonly keyPem: string }
  /** The CAs from --client-ca-file. They authenticate clients in addition to the cluster's own CA. */
  readonly clientCaPem?: string
  /**
   * From --service-account-signing-key-file and --service-account-issuer. The first issuer signs tokens; all are
   * accepted.
   */
  readonly tokens?: { readonly signingKeyPem: string; readonly issuers: readonly string[] }
  /**
   * Whether the cluster needs an administrator. Without one there is no kubeconfig and no dashboard. Defaults to true.
   */
  readonly hasAdministrator?: boolean
}

/** The keys that all members of a cluster share. */
export interface SharedKeys extends Pick<Pki, 'authority' | 'frontProxyAuthority'> {
  readonly signingKeyPem: string
}

/** Returns the path of the file in which a member stores the shared keys. */
export const sharedKeysFile = (dataDir: string): string => path.join(dataDir, 'pki', 'member-keys.json')

export interface ClusterCredentials {
  readonly tls: { readonly certPem: string; readonly keyPem: string; readonly clientCaPem: string }
  /** The CA bundle that clients use to verify the API server. */
  readonly rootCaPem: string
  readonly signingKeyPem: string
  readonly issuers: readonly string[] | undefined
  readonly pki: Pki | undefined
}

export async function resolveCredentials(
  provided: ProvidedCredentials,
  dataDir: string,
  hosts: readonly string[],
  shared?: SharedKeys
): Promise<ClusterCredentials> {
  const { server, clientCaPem, tokens } = provided
  if (server !== undefined) checkKeyPair(server)
  if (provided.hasAdministrator === false && server !== undefined && clientCaPem !== undefined && tokens !== undefined)
    return { tls: { ...server, clientCaPem }, rootCaPem: server.certPem, ...tokens, pki: undefined }
  const pki = await ensurePki({ directory: path.join(dataDir, 'pki'), hosts, nowMs: Date.now(), shared })
  return {
    tls: { ...(server ?? pki.server), clientCaPem: concatPem(pki.caPem, clientCaPem) },
    // Go clients trust any certificate in their CA bundle, regardless of who signed it.
    rootCaPem: concatPem(pki.caPem, server?.certPem),
    signingKeyPem: tokens?.signingKeyPem ?? shared?.signingKeyPem ?? pki.server.keyPem,
    issuers: tokens?.issuers,
    pki
  }
}

function checkKeyPair({ certPem, keyPem }: NonNullable<ProvidedCredentials['server']>): void {
  try {
    createSecureContext({ cert: certPem, key: keyPem })
  } catch (error) {
    throw new Error(`the API's certificate and its key cannot be used: ${(error as Error).message}`)
  }
}

const concatPem = (own: string, other: string | undefined): string =>
  other === undefined ? own : `${own.trimEnd()}\n${other}`
