// Lists the kube-apiserver flags that both `kabuki up` and the kube-apiserver of `kabuki envtest` accept.

export interface SettingFlag {
  /** The value's placeholder in the help. Absent for a switch. */
  readonly value?: string
  readonly about: string
  /** Hidden from --help: users who tune these know them from upstream. */
  readonly isRare?: true
}

const eventsTo = (name: 'log' | 'webhook'): Readonly<Record<string, SettingFlag>> => ({
  [`audit-${name}-mode`]: {
    value: 'mode',
    about: 'batch (requests do not wait), blocking (they wait), or blocking-strict (they fail if auditing fails); default: batch'
  },
  [`audit-${name}-version`]: { value: 'version', about: 'the API version of the events; default: audit.k8s.io/v1', isRare: true },
  [`audit-${name}-batch-buffer-size`]: { value: 'n', about: 'maximum number of buffered events; default: 10000', isRare: true },
  [`audit-${name}-batch-max-size`]: {
    value: 'n',
    about: 'maximum number of events in a batch; default: log all, webhook 400',
    isRare: true
  },
  [`audit-${name}-batch-max-wait`]: {
    value: 'duration',
    about: 'how long to wait for a batch to fill; default: log 0s, webhook 30s',
    isRare: true
  },
  [`audit-${name}-batch-throttle-enable`]: { about: 'limit the rate of batches; default: log off, webhook on', isRare: true },
  [`audit-${name}-batch-throttle-qps`]: { value: 'n', about: 'maximum batches per second; default: 10', isRare: true },
  [`audit-${name}-batch-throttle-burst`]: { value: 'n', about: 'maximum burst of batches; default: 15', isRare: true },
  [`audit-${name}-truncate-enabled`]: { about: 'omit the request and response bodies if an event is too large', isRare: true },
  [`audit-${name}-truncate-max-batch-size`]: { value: 'bytes', about: 'maximum batch size; default: 10 MiB', isRare: true },
  [`audit-${name}-truncate-max-event-size`]: { value: 'bytes', about: 'maximum event size; default: 100 KiB', isRare: true }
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
  'audit-webhook-initial-backoff': { value: 'duration', about: 'delay before the first retry; default: 10s', isRare: true },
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
  'authentication-token-webhook-config-file': {
    value: 'file',
    about: 'a kubeconfig for a webhook that authenticates tokens'
  },
  'authentication-token-webhook-cache-ttl': {
    value: 'duration',
    about: 'how long to cache the webhook’s responses; default: 2m',
    isRare: true
  },
  'authentication-token-webhook-version': { value: 'version', about: 'the TokenReview API version; default: v1beta1', isRare: true },
  'oidc-issuer-url': { value: 'url', about: 'accept tokens from this OpenID Connect provider' },
  'oidc-client-id': { value: 'id', about: 'the client ID that tokens must be issued for' },
  'oidc-username-claim': { value: 'claim', about: 'the claim that holds the user name; default: sub', isRare: true },
  'oidc-username-prefix': {
    value: 'prefix',
    about: 'a prefix for user names, or - for none; default: ISSUER#, none for email',
    isRare: true
  },
  'oidc-groups-claim': { value: 'claim', about: 'the claim that holds the user’s groups', isRare: true },
  'oidc-groups-prefix': { value: 'prefix', about: 'a prefix for group names', isRare: true },
  'oidc-required-claim': { value: 'key=value', about: 'a claim that every token must have', isRare: true },
  'oidc-signing-algs': { value: 'names', about: 'the accepted signing algorithms; default: RS256', isRare: true },
  'oidc-ca-file': { value: 'file', about: 'the CA that signed the provider’s certificate', isRare: true },
  'requestheader-client-ca-file': { value: 'file', about: 'the CA for the client certificates of authenticating proxies' },
  'requestheader-allowed-names': { value: 'names', about: 'the common names allowed in a proxy’s certificate', isRare: true },
  'requestheader-username-headers': { value: 'names', about: 'the headers that hold the user name', isRare: true },
  'requestheader-uid-headers': { value: 'names', about: 'the headers that hold the user’s UID', isRare: true },
  'requestheader-group-headers': { value: 'names', about: 'the headers that hold the user’s groups', isRare: true },
  'requestheader-extra-headers-prefix': { value: 'names', about: 'the prefixes of headers that hold extra user information', isRare: true }
}

export const authorizationFlags: Readonly<Record<string, SettingFlag>> = {
  'authorization-config': { value: 'file', about: 'an AuthorizationConfiguration that lists the authorizers in order' },
  'authorization-mode': { value: 'modes', about: 'comma-separated authorizers: RBAC, Node, Webhook, AlwaysAllow, AlwaysDeny' },
  'authorization-webhook-config-file': { value: 'file', about: 'a kubeconfig for the Webhook authorizer’s server' },
  'authorization-webhook-version': { value: 'version', about: 'the SubjectAccessReview API version; default: v1beta1', isRare: true },
  'authorization-webhook-cache-authorized-ttl': {
    value: 'duration',
    about: 'how long to cache an allowed response; default: 5m',
    isRare: true
  },
  'authorization-webhook-cache-unauthorized-ttl': {
    value: 'duration',
    about: 'how long to cache a denied response; default: 30s',
    isRare: true
  }
}

export const settingFlags: Readonly<Record<string, SettingFlag>> = {
  ...auditFlags,
  ...encryptionFlags,
  ...authenticationFlags,
  ...authorizationFlags
}
