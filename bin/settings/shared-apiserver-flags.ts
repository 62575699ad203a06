// Lists the kube-apiserver flags that both `kabuki up` and the kube-apiserver of `kabuki envtest` accept.

export interface SettingFlag {
  /** The value's placeholder in the help. Absent for a switch. */
  readonly value?: string
  readonly description: string
  /** Hidden from --help: users who tune these know them from upstream. */
  readonly isHidden?: true
}

const hiddenFlag = (value: string, description: string): SettingFlag => ({ value, description, isHidden: true })

const auditBackendFlags = (name: 'log' | 'webhook'): Readonly<Record<string, SettingFlag>> => ({
  [`audit-${name}-mode`]: {
    value: 'mode',
    description:
      'batch (requests do not wait), blocking (they wait), or blocking-strict (they fail if auditing fails); default: batch'
  },
  [`audit-${name}-version`]: hiddenFlag('version', 'the API version of the events; default: audit.k8s.io/v1'),
  [`audit-${name}-batch-buffer-size`]: hiddenFlag('n', 'maximum number of buffered events; default: 10000'),
  [`audit-${name}-batch-max-size`]: hiddenFlag(
    'n',
    'maximum number of events in a batch; default: log all, webhook 400'
  ),
  [`audit-${name}-batch-max-wait`]: hiddenFlag(
    'duration',
    'how long to wait for a batch to fill; default: log 0s, webhook 30s'
  ),
  [`audit-${name}-batch-throttle-enable`]: {
    description: 'limit the rate of batches; default: log off, webhook on',
    isHidden: true
  },
  [`audit-${name}-batch-throttle-qps`]: hiddenFlag('n', 'maximum batches per second; default: 10'),
  [`audit-${name}-batch-throttle-burst`]: hiddenFlag('n', 'maximum burst of batches; default: 15'),
  [`audit-${name}-truncate-enabled`]: {
    description: 'omit the request and response bodies if an event is too large',
    isHidden: true
  },
  [`audit-${name}-truncate-max-batch-size`]: hiddenFlag('bytes', 'maximum batch size; default: 10 MiB'),
  [`audit-${name}-truncate-max-event-size`]: hiddenFlag('bytes', 'maximum event size; default: 100 KiB')
})

export const auditFlags: Readonly<Record<string, SettingFlag>> = {
  'audit-policy-file': {
    value: 'file',
    description: 'an audit.k8s.io/v1 Policy that selects which requests to log, and in how much detail'
  },
  'audit-log-path': {
    value: 'file',
    description: 'the audit log file, with one event per line; - writes to standard output'
  },
  'audit-log-format': { value: 'format', description: 'json, or legacy for plain text; default: json' },
  'audit-log-maxsize': { value: 'megabytes', description: 'size at which the log is rotated; default: 100' },
  'audit-log-maxbackup': { value: 'n', description: 'number of rotated files to keep; default: all' },
  'audit-log-maxage': { value: 'days', description: 'how long to keep rotated files; default: forever' },
  'audit-log-compress': { description: 'compress rotated files with gzip' },
  ...auditBackendFlags('log'),
  'audit-webhook-config-file': {
    value: 'file',
    description: 'a kubeconfig for a webhook that receives the audit events'
  },
  'audit-webhook-initial-backoff': hiddenFlag('duration', 'delay before the first retry; default: 10s'),
  ...auditBackendFlags('webhook')
}

export const encryptionFlags: Readonly<Record<string, SettingFlag>> = {
  'encryption-provider-config': {
    value: 'file',
    description: 'an EncryptionConfiguration that selects the resources to encrypt and the keys'
  },
  'encryption-provider-config-automatic-reload': {
    description: 'reload the EncryptionConfiguration when its file changes'
  }
}

export const authenticationFlags: Readonly<Record<string, SettingFlag>> = {
  'enable-bootstrap-token-auth': {
    description: 'accept bootstrap tokens from Secrets in kube-system, which joining nodes use'
  },
  'anonymous-auth': { value: 'true|false', description: 'whether to allow anonymous requests; default: true' },
  'authentication-config': {
    value: 'file',
    description: 'an AuthenticationConfiguration with token issuers and claim mappings'
  },
  'authentication-token-webhook-config-file': {
    value: 'file',
    description: 'a kubeconfig for a webhook that authenticates tokens'
  },
  'authentication-token-webhook-cache-ttl': hiddenFlag(
    'duration',
    'how long to cache the webhook’s responses; default: 2m'
  ),
  'authentication-token-webhook-version': hiddenFlag('version', 'the TokenReview API version; default: v1beta1'),
  'oidc-issuer-url': { value: 'url', description: 'accept tokens from this OpenID Connect provider' },
  'oidc-client-id': { value: 'id', description: 'the client ID that tokens must be issued for' },
  'oidc-username-claim': hiddenFlag('claim', 'the claim that holds the user name; default: sub'),
  'oidc-username-prefix': hiddenFlag(
    'prefix',
    'a prefix for user names, or - for none; default: ISSUER#, none for email'
  ),
  'oidc-groups-claim': hiddenFlag('claim', 'the claim that holds the user’s groups'),
  'oidc-groups-prefix': hiddenFlag('prefix', 'a prefix for group names'),
  'oidc-required-claim': hiddenFlag('key=value', 'a claim that every token must have'),
  'oidc-signing-algs': hiddenFlag('names', 'the accepted signing algorithms; default: RS256'),
  'oidc-ca-file': hiddenFlag('file', 'the CA that signed the provider’s certificate'),
  'requestheader-client-ca-file': {
    value: 'file',
    description: 'the CA for the client certificates of authenticating proxies'
  },
  'requestheader-allowed-names': hiddenFlag('names', 'the common names allowed in a proxy’s certificate'),
  'requestheader-username-headers': hiddenFlag('names', 'the headers that hold the user name'),
  'requestheader-uid-headers': hiddenFlag('names', 'the headers that hold the user’s UID'),
  'requestheader-group-headers': hiddenFlag('names', 'the headers that hold the user’s groups'),
  'requestheader-extra-headers-prefix': hiddenFlag('names', 'the prefixes of headers that hold extra user information')
}

export const authorizationFlags: Readonly<Record<string, SettingFlag>> = {
  'authorization-config': {
    value: 'file',
    description: 'an AuthorizationConfiguration that lists the authorizers in order'
  },
  'authorization-mode': {
    value: 'modes',
    description: 'comma-separated authorizers: RBAC, Node, Webhook, AlwaysAllow, AlwaysDeny'
  },
  'authorization-webhook-config-file': {
    value: 'file',
    description: 'a kubeconfig for the Webhook authorizer’s server'
  },
  'authorization-webhook-version': hiddenFlag('version', 'the SubjectAccessReview API version; default: v1beta1'),
  'authorization-webhook-cache-authorized-ttl': hiddenFlag(
    'duration',
    'how long to cache an allowed response; default: 5m'
  ),
  'authorization-webhook-cache-unauthorized-ttl': hiddenFlag(
    'duration',
    'how long to cache a denied response; default: 30s'
  )
}

export const settingFlags: Readonly<Record<string, SettingFlag>> = {
  ...auditFlags,
  ...encryptionFlags,
  ...authenticationFlags,
  ...authorizationFlags
}
