// Reads kube-apiserver's authentication flags (kubernetes, pkg/kubeapiserver/options/authentication.go).

import * as path from 'node:path'
import type { ApiserverSettings, IssuerSettings } from '../../lib/kubernetes/apiserver/index.js'
import type { FlagValues } from './flag-values.js'
import { invalidConfigError, readConfigFile } from './parse-config-file.js'
import { readOptionFile } from './read-option-file.js'
import { readWebhookKubeconfig } from './webhook-kubeconfig.js'

type Settings = Pick<ApiserverSettings, 'authentication' | 'tokenWebhook' | 'proxies'>

const webhookCacheTtlMs = 120_000

export async function readAuthenticationSettings(flags: FlagValues): Promise<Settings> {
  const [authentication, tokenWebhook, proxies] = [
    await authenticationOf(flags),
    readTokenWebhook(flags),
    readProxySettings(flags)
  ]
  return {
    ...(authentication && { authentication }),
    ...(tokenWebhook && { tokenWebhook }),
    ...(proxies && { proxies })
  }
}

async function authenticationOf(flags: FlagValues): Promise<Settings['authentication']> {
  const flag = 'authentication-config'
  const file = flags.text(flag)
  const issuer = readOidcIssuer(flags)
  const anonymous = flags.choice('anonymous-auth', ['true', 'false'])
  const anonymity = anonymous === undefined ? undefined : { isAllowed: anonymous === 'true' }
  if (file === undefined)
    return issuer === undefined && anonymity === undefined
      ? undefined
      : { issuers: issuer === undefined ? [] : [issuer], anonymity }
  if (issuer !== undefined) throw new Error(`--${flag} and --oidc-* flags are mutually exclusive`)
  const { parseAuthenticationConfig: read } = await import('../../lib/kubernetes/apiserver/index.js')
  const parsed = read(readConfigFile(flag, file))
  if (!parsed.ok) throw invalidConfigError(flag, file, parsed.faults)
  const { configuration } = parsed
  if (configuration.anonymity !== undefined && anonymity !== undefined)
    throw new Error(`anonymous access is set by both --anonymous-auth and ${file}: remove one of the two`)
  return { ...configuration, anonymity: configuration.anonymity ?? anonymity, file: path.resolve(file) }
}

function readOidcIssuer(flags: FlagValues): IssuerSettings | undefined {
  const [url, clientId] = [flags.text('oidc-issuer-url'), flags.text('oidc-client-id')]
  if (url === undefined && clientId === undefined) return undefined
  if (url === undefined || clientId === undefined)
    throw new Error('--oidc-issuer-url and --oidc-client-id must be specified together')
  if (!url.startsWith('https://')) throw new Error(`--oidc-issuer-url: ${url} must be an https URL`)
  const claim = flags.text('oidc-username-claim') ?? 'sub'
  // As in upstream, the default prefix is the issuer's URL, except for email addresses. `-` means no prefix.
  const defaultPrefix = claim === 'email' ? '' : `${url}#`
  const prefix = flags.text('oidc-username-prefix') ?? defaultPrefix
  const groups = flags.text('oidc-groups-claim')
  const caFile = flags.text('oidc-ca-file')
  return {
    url,
    discoveryUrl: '',
    caPem: caFile === undefined ? '' : readOptionFile(caFile),
    audiences: [clientId],
    algorithms: flags.has('oidc-signing-algs') ? flags.list('oidc-signing-algs') : ['RS256'],
    username: { claim, prefix: prefix === '-' ? '' : prefix },
    groups: groups === undefined ? undefined : { claim: groups, prefix: flags.text('oidc-groups-prefix') ?? '' },
    extra: [],
    requiredClaims: flags.list('oidc-required-claim').map(pair => {
      const at = pair.indexOf('=')
      if (at < 1) throw new Error(`--oidc-required-claim: ${JSON.stringify(pair)} is not key=value`)
      return { claim: pair.slice(0, at), value: pair.slice(at + 1) }
    }),
    claimRules: [],
    userRules: []
  }
}

function readTokenWebhook(flags: FlagValues): Settings['tokenWebhook'] {
  const flag = 'authentication-token-webhook-config-file'
  const file = flags.text(flag)
  if (file === undefined) return undefined
  return {
    server: readWebhookKubeconfig(flag, file),
    // Upstream also defaults to v1beta1.
    version: flags.choice('authentication-token-webhook-version', ['v1', 'v1beta1']) ?? 'v1beta1',
    keptMs: flags.durationMs('authentication-token-webhook-cache-ttl', webhookCacheTtlMs)
  }
}

function readProxySettings(flags: FlagValues): Settings['proxies'] {
  const file = flags.text('requestheader-client-ca-file')
  if (file === undefined) return undefined
  return {
    caPem: readOptionFile(file),
    allowedNames: flags.list('requestheader-allowed-names'),
    userHeaders: flags.list('requestheader-username-headers'),
    uidHeaders: flags.list('requestheader-uid-headers'),
    groupHeaders: flags.list('requestheader-group-headers'),
    extraPrefixes: flags.list('requestheader-extra-headers-prefix')
  }
}
