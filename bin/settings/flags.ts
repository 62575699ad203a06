// Lists the kube-apiserver flags that both `kabuki up` and the kube-apiserver of `kabuki envtest` accept.

export interface SettingFlag {
  /** The value's placeholder in the help. Absent for a switch. */
  readonly value?: string
  readonly about: string
  /** Hidden from --help: users who tune these know them from upstream. */
  readonly isRare?: true
}

const rare = (value: string, about: string): SettingFlag => ({ value, about, isRare: true })

const eventsTo = (name: 'log' | 'webhook'): Readonly<Record<string, SettingFlag>> => ({
  [`audit-${name}-mode`]: {
    value: 'mode',
    about: 'batch (requests do not wait), blocking (they wait), or blocking-strict (they fail if auditing fails); default: batch'
  },
  [`audit-${name}-version`]: rare('version', 'the API version of the events; default: audit.k8s.io/v1'),
  [`audit-${name}-batch-buffer-size`]: rare('n', 'maximum number of buffered events; default: 10000'),
  [`audit-${name}-batch-max-size`]: rare('n', 'maximum number of events in a batch; default: log all, webhook 400'),
  [`audit-${name}-batch-max-wait`]: rare('duration', 'how long to wait for a batch to fill; default: log 0s, webhook 30s'),
  [`audit-${name}-batch-throttle-enable`]: { about: 'limit the rate of batches; default: log off, webhook on', isRare: true },
  [`audit-${name}-batch-throttle-qps`]: rare('n', 'maximum batches per second; default: 10'),
  [`audit-${name}-batch-throttle-burst`]: rare('n', 'maximum burst of batches; default: 15'),
  [`audit-${name}-truncate-enabled`]: { about: 'omit the request and response bodies if an event is too large', isRare: true },
  [`audit-${name}-truncate-max-batch-size`]: rare('bytes', 'maximum batch size; default: 10 MiB'),
  [`audit-${name}-truncate-max-event-size`]: rare('bytes', 'maximum event size; default: 100 KiB')
})

export const auditFlags: Readonly<Record<string, SettingFlag>> = {
  'audit-policy-file': { value: 'file', about: 'an audit.k8s.io/v1 Policy that selects which requests to log, and in how much detail' },
  'audit-log-path': { value: 'file', about: 'the audit log file, with one event per line; - writes to standard output' },
  'audit-log-format': { value: 'format', about: 'json, or legacy for plain text; default: json' },
  'audit-log-maxsize': { value: 'megabytes', about: 'size at which the log is rotated; default: 100' },
  'audit-log-maxbackup': { value: 'n', about: 'number of rotated files to keep; default: all' },
  'audit-log-maxage': { value: 'days', about: 'how long to keep rotated files; default: forever' },
  'audit-log-compress': { about: 'compress rotated files with gzip' },
  ...eventsTo('log'),
  'audit-webhook-config-file': { value: 'file', about: 'a kubeconfig for a webhook that receives the audit events' },
  'audit-webhook-initial-backoff': rare('duration', 'delay before the first retry; default: 10s'),
  ...eventsTo('webhook')
}

export const encryptionFlags: Readonly<Record<string, SettingFlag>> = {
  'encryption-provider-config': { value: 'file', about: 'an EncryptionConfiguration that selects the resources to encrypt and the keys' },
  'encryption-provider-config-automatic-reload': { about: 'reload the EncryptionConfiguration when its file changes' }
}

export const authenticationFlags: Readonly<Record<string, SettingFlag>> = {
  'enable-bootstrap-token-auth': { about: 'accept bootstrap tokens from Secrets in kube-system, which joining nodes use' },
  'anonymous-auth': { value: 'true|false', about: 'whether to allow anonymous requests; default: true' },
  'authentication-config': { value: 'file', about: 'an AuthenticationConfiguration with token issuers and claim mappings' },
  'authentication-token-webhook-config-file': { value: 'file', about: 'a kubeconfig for a webhook that authenticates tokens' },
  'authentication-token-webhook-cache-ttl': rare('duration', 'how long to cache the webhook’s responses; default: 2m'),
  'authentication-token-webhook-version': rare('version', 'the TokenReview API version; default: v1beta1'),
  'oidc-issuer-url': { value: 'url', about: 'accept tokens from this OpenID Connect provider' },
  'oidc-client-id': { value: 'id', about: 'the client ID that tokens must be issued for' },
  'oidc-username-claim': rare('claim', 'the claim that holds the user name; default: sub'),
  'oidc-username-prefix': rare('prefix', 'a prefix for user names, or - for none; default: ISSUER#, none for email'),
  'oidc-groups-claim': rare('claim', 'the claim that holds the user’s groups'),
  'oidc-groups-prefix': rare('prefix', 'a prefix for group names'),
  'oidc-required-claim': rare('key=value', 'a claim that every token must have'),
  'oidc-signing-algs': rare('names', 'the accepted signing algorithms; default: RS256'),
  'oidc-ca-file': rare('file', 'the CA that signed the provider’s certificate'),
  'requestheader-client-ca-file': { value: 'file', about: 'the CA for the client certificates of authenticating proxies' },
  'requestheader-allowed-names': rare('names', 'the common names allowed in a proxy’s certificate'),
  'requestheader-username-headers': rare('names', 'the headers that hold the user name'),
  'requestheader-uid-headers': rare('names', 'the headers that hold the user’s UID'),
  'requestheader-group-headers': rare('names', 'the headers that hold the user’s groups'),
  'requestheader-extra-headers-prefix': rare('names', 'the prefixes of headers that hold extra user information')
}

export const authorizationFlags: Readonly<Record<string, SettingFlag>> = {
  'authorization-config': { value: 'file', about: 'an AuthorizationConfiguration that lists the authorizers in order' },
  'authorization-mode': { value: 'modes', about: 'comma-separated authorizers: RBAC, Node, Webhook, AlwaysAllow, AlwaysDeny' },
  'authorization-webhook-config-file': { value: 'file', about: 'a kubeconfig for the Webhook authorizer’s server' },
  'authorization-webhook-version': rare('version', 'the SubjectAccessReview API version; default: v1beta1'),
  'authorization-webhook-cache-authorized-ttl': rare('duration', 'how long to cache an allowed response; default: 5m'),
  'authorization-webhook-cache-unauthorized-ttl': rare('duration', 'how long to cache a denied response; default: 30s')
}

export const settingFlags: Readonly<Record<string, SettingFlag>> = {
  ...auditFlags,
  ...encryptionFlags,
  ...authenticationFlags,
  ...authorizationFlags
}
