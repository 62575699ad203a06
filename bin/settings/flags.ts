// Flags of kube-apiserver that `kabuki up` and the kube-apiserver of `kabuki envtest` take alike: one row each, with what their values are.

export interface SettingFlag {
  /** What stands after it, as help names it. Absent: it is a switch. */
  readonly value?: string
  readonly about: string
  /** Help passes over it: who tunes these knows them from upstream's. */
  readonly isRare?: true
}

const eventsTo = (name: 'log' | 'webhook'): Readonly<Record<string, SettingFlag>> => ({
  [`audit-${name}-mode`]: {
    value: 'mode',
    about: 'batch: requests do not wait for the log; blocking: they do; blocking-strict: they fail with it; default: batch'
  },
  [`audit-${name}-version`]: { value: 'version', about: 'the API version of the events; default: audit.k8s.io/v1', isRare: true },
  [`audit-${name}-batch-buffer-size`]: { value: 'n', about: 'how many events may wait; default: 10000', isRare: true },
  [`audit-${name}-batch-max-size`]: { value: 'n', about: 'the most events in a batch; default: log all, webhook 400', isRare: true },
  [`audit-${name}-batch-max-wait`]: { value: 'duration', about: 'how long a batch fills; default: log 0s, webhook 30s', isRare: true },
  [`audit-${name}-batch-throttle-enable`]: { about: 'limit the rate of batches; default: log off, webhook on', isRare: true },
  [`audit-${name}-batch-throttle-qps`]: { value: 'n', about: 'how many batches a second; default: 10', isRare: true },
  [`audit-${name}-batch-throttle-burst`]: { value: 'n', about: 'how many batches at once; default: 15', isRare: true },
  [`audit-${name}-truncate-enabled`]: { about: 'leave out what was sent and answered if an event would be too large', isRare: true },
  [`audit-${name}-truncate-max-batch-size`]: { value: 'bytes', about: 'the largest batch; default: 10 MiB', isRare: true },
  [`audit-${name}-truncate-max-event-size`]: { value: 'bytes', about: 'the largest event; default: 100 KiB', isRare: true }
})

export const auditFlags: Readonly<Record<string, SettingFlag>> = {
  'audit-policy-file': { value: 'file', about: 'which requests are logged, and how much of each: a Policy of audit.k8s.io/v1' },
  'audit-log-path': { value: 'file', about: 'where they are logged, each event a line of JSON; -: standard output' },
  'audit-log-format': { value: 'format', about: 'json, or legacy: a line of text; default: json' },
  'audit-log-maxsize': { value: 'megabytes', about: 'how large the log grows before a new file begins; default: 100' },
  'audit-log-maxbackup': { value: 'n', about: 'how many old files are kept; default: all' },
  'audit-log-maxage': { value: 'days', about: 'how long old files are kept; default: for ever' },
  'audit-log-compress': { about: 'compress old files by gzip' },
  ...eventsTo('log'),
  'audit-webhook-config-file': { value: 'file', about: 'where else they are sent: a server, as a kubeconfig names it' },
  'audit-webhook-initial-backoff': { value: 'duration', about: 'the wait after its first failure; default: 10s', isRare: true },
  ...eventsTo('webhook')
}

export const encryptionFlags: Readonly<Record<string, SettingFlag>> = {
  'encryption-provider-config': { value: 'file', about: 'which objects are stored encrypted, by which keys: an EncryptionConfiguration' },
  'encryption-provider-config-automatic-reload': { about: 'read the EncryptionConfiguration again when its file changes' }
}

export const authenticationFlags: Readonly<Record<string, SettingFlag>> = {
  'enable-bootstrap-token-auth': { about: 'take tokens from Secrets of kube-system, as machines that join show them' },
  'anonymous-auth': { value: 'true|false', about: 'whether who shows nothing may ask; default: true' },
  'authentication-config': { value: 'file', about: 'whose tokens are taken, and what their claims say: an AuthenticationConfiguration' },
  'authentication-token-webhook-config-file': {
    value: 'file',
    about: 'who else knows whose a token is: a server, as a kubeconfig names it'
  },
  'authentication-token-webhook-cache-ttl': { value: 'duration', about: 'how long answers are cached; default: 2m', isRare: true },
  'authentication-token-webhook-version': { value: 'version', about: 'the version of TokenReviews; default: v1beta1', isRare: true },
  'oidc-issuer-url': { value: 'url', about: 'an OpenID Connect provider whose tokens are taken' },
  'oidc-client-id': { value: 'id', about: 'for whom its tokens are' },
  'oidc-username-claim': { value: 'claim', about: 'the claim with the name of the user; default: sub', isRare: true },
  'oidc-username-prefix': { value: 'prefix', about: 'a prefix for that name, - for none; default: ISSUER#, none for email', isRare: true },
  'oidc-groups-claim': { value: 'claim', about: 'the claim with the groups of the user', isRare: true },
  'oidc-groups-prefix': { value: 'prefix', about: 'a prefix for the names of those groups', isRare: true },
  'oidc-required-claim': { value: 'key=value', about: 'a claim that every token must have', isRare: true },
  'oidc-signing-algs': { value: 'names', about: 'how tokens may be signed; default: RS256', isRare: true },
  'oidc-ca-file': { value: 'file', about: 'who signed the certificate of the provider', isRare: true },
  'requestheader-client-ca-file': { value: 'file', about: 'an authority whose certificates make a proxy that says whom it speaks for' },
  'requestheader-allowed-names': { value: 'names', about: 'the common names that such a proxy may have', isRare: true },
  'requestheader-username-headers': { value: 'names', about: 'the headers with the name of the user', isRare: true },
  'requestheader-uid-headers': { value: 'names', about: 'the headers with the uid of the user', isRare: true },
  'requestheader-group-headers': { value: 'names', about: 'the headers with the groups of the user', isRare: true },
  'requestheader-extra-headers-prefix': { value: 'names', about: 'the prefixes of headers with extras of the user', isRare: true }
}

export const authorizationFlags: Readonly<Record<string, SettingFlag>> = {
  'authorization-config': { value: 'file', about: 'who says what somebody may do, in which order: an AuthorizationConfiguration' },
  'authorization-mode': { value: 'modes', about: 'the same in short: RBAC, Node, Webhook, AlwaysAllow, AlwaysDeny, with commas between' },
  'authorization-webhook-config-file': { value: 'file', about: 'whom Webhook asks: a server, as a kubeconfig names it' },
  'authorization-webhook-version': { value: 'version', about: 'the version of SubjectAccessReviews; default: v1beta1', isRare: true },
  'authorization-webhook-cache-authorized-ttl': { value: 'duration', about: 'how long a yes is cached; default: 5m', isRare: true },
  'authorization-webhook-cache-unauthorized-ttl': { value: 'duration', about: 'how long a no is cached; default: 30s', isRare: true }
}

export const settingFlags: Readonly<Record<string, SettingFlag>> = {
  ...auditFlags,
  ...encryptionFlags,
  ...authenticationFlags,
  ...authorizationFlags
}
