// Reads kube-apiserver's authentication flags (kubernetes, pkg/kubeapiserver/options/authentication.go).

import * as path from 'node:path'
import type { ApiserverSettings, IssuerSettings } from '../../lib/kubernetes/apiserver/index.js'
import { textOf } from './file-text.js'
import type { Given } from './given.js'
import { faulty, plainOf } from './plain.js'
import { serverOf } from './server-file.js'

type Settings = Pick<ApiserverSettings, 'authentication' | 'tokenWebhook' | 'proxies'>

const webhookKeptMs = 120_000

export async function identityOf(given: Given): Promise<Settings> {
  const [authentication, tokenWebhook, proxies] = [await authenticationOf(given), webhookOf(given), proxiesOf(given)]
  return { ...(authentication && { authentication }), ...(tokenWebhook && { tokenWebhook }), ...(proxies && { proxies }) }
}

async function authenticationOf(given: Given): Promise<Settings['authentication']> {
  const flag = 'authentication-config'
  const file = given.text(flag)
  const issuer = issuerOf(given)
  const anonymous = given.choice('anonymous-auth', ['true', 'false'])
  const anonymity = anonymous === undefined ? undefined : { isAllowed: anonymous === 'true' }
  if (file === undefined)
    return issuer === undefined && anonymity === undefined ? undefined : { issuers: issuer === undefined ? [] : [issuer], anonymity }
  if (issuer !== undefined) throw new Error(`--${flag} and --oidc-* flags are mutually exclusive`)
  const { authenticationOf: read } = await import('../../lib/kubernetes/apiserver/index.js')
  const found = read(plainOf(flag, file))
  if (!found.ok) throw faulty(flag, file, found.faults)
  const { configuration } = found
  if (configuration.anonymity !== undefined && anonymity !== undefined)
    throw new Error(`anonymous access is set by both --anonymous-auth and ${file}: remove one of the two`)
  return { ...configuration, anonymity: configuration.anonymity ?? anonymity, file: path.resolve(file) }
}

function issuerOf(given: Given): IssuerSettings | undefined {
  const [url, clientId] = [given.text('oidc-issuer-url'), given.text('oidc-client-id')]
  if (url === undefined && clientId === undefined) return undefined
  if (url === undefined || clientId === undefined) throw new Error('--oidc-issuer-url and --oidc-client-id must be specified together')
  if (!url.startsWith('https://')) throw new Error(`--oidc-issuer-url: ${url} must be an https URL`)
  const claim = given.text('oidc-username-claim') ?? 'sub'
  // As in upstream, the default prefix is the issuer's URL, except for email addresses. `-` means no prefix.
  const usual = claim === 'email' ? '' : `${url}#`
  const prefix = given.text('oidc-username-prefix') ?? usual
  const groups = given.text('oidc-groups-claim')
  const caFile = given.text('oidc-ca-file')
  return {
    url,
    discoveryUrl: '',
    caPem: caFile === undefined ? '' : textOf(caFile),
    audiences: [clientId],
    algorithms: given.has('oidc-signing-algs') ? given.list('oidc-signing-algs') : ['RS256'],
    username: { claim, prefix: prefix === '-' ? '' : prefix },
    groups: groups === undefined ? undefined : { claim: groups, prefix: given.text('oidc-groups-prefix') ?? '' },
    extra: [],
    requiredClaims: given.list('oidc-required-claim').map(pair => {
      const at = pair.indexOf('=')
      if (at < 1) throw new Error(`--oidc-required-claim: ${JSON.stringify(pair)} is not key=value`)
      return { claim: pair.slice(0, at), value: pair.slice(at + 1) }
    }),
    claimRules: [],
    userRules: []
  }
}

function webhookOf(given: Given): Settings['tokenWebhook'] {
  const flag = 'authentication-token-webhook-config-file'
  const file = given.text(flag)
  if (file === undefined) return undefined
  return {
    server: serverOf(flag, file),
    version: given.choice('authentication-token-webhook-version', ['v1', 'v1beta1']) ?? 'v1beta1', // Upstream also defaults to v1beta1.
    keptMs: given.durationMs('authentication-token-webhook-cache-ttl', webhookKeptMs)
  }
}

function proxiesOf(given: Given): Settings['proxies'] {
  const file = given.text('requestheader-client-ca-file')
  if (file === undefined) return undefined
  return {
    caPem: textOf(file),
    allowedNames: given.list('requestheader-allowed-names'),
    userHeaders: given.list('requestheader-username-headers'),
    uidHeaders: given.list('requestheader-uid-headers'),
    groupHeaders: given.list('requestheader-group-headers'),
    extraPrefixes: given.list('requestheader-extra-headers-prefix')
  }
}
