// Pure functions that translate ingress-nginx annotations into router options, using the defaults of ingress-nginx.

import type { SocketAddress } from '../../../io/sockets/index.js'
import { getOwn } from '../../../runtime/std/index.js'
import type { Ingress, Secret } from '../../kinds/index.js'
import type { Canary, RouteOptions } from '../../network/index.js'

const prefix = 'nginx.ingress.kubernetes.io/'

/** The ingress-nginx annotations of an Ingress, keyed by name without the `nginx.ingress.kubernetes.io/` prefix. */
export type Annotations = Readonly<Record<string, string>>

export const annotationsOf = ({ metadata }: Ingress): Annotations =>
  Object.fromEntries(
    Object.entries(metadata.annotations ?? {}).flatMap(([name, value]) =>
      name.startsWith(prefix) ? [[name.slice(prefix.length), value]] : []
    )
  )

type IsDone = (value: string) => boolean

const always: IsDone = () => true
const among =
  (...values: readonly string[]): IsDone =>
  value =>
    values.includes(value.toLowerCase())

/** The annotations that the router supports, each with a predicate for its supported values. */
const done: Readonly<Record<string, IsDone>> = {
  ...Object.fromEntries(
    `ssl-redirect force-ssl-redirect rewrite-target use-regex app-root server-alias upstream-vhost x-forwarded-prefix
     permanent-redirect permanent-redirect-code temporal-redirect temporal-redirect-code
     enable-cors cors-allow-origin cors-allow-methods cors-allow-headers cors-expose-headers cors-allow-credentials cors-max-age
     auth-secret auth-realm whitelist-source-range allowlist-source-range denylist-source-range
     session-cookie-name session-cookie-path session-cookie-max-age
     canary canary-weight canary-weight-total canary-by-header canary-by-header-value canary-by-header-pattern canary-by-cookie
     proxy-body-size proxy-read-timeout`
      .split(/\s+/)
      .map(name => [name, always])
  ),
  affinity: among('cookie'),
  'affinity-mode': among('persistent'),
  'auth-type': among('basic'),
  'auth-secret-type': among('auth-file', 'auth-map'),
  'backend-protocol': among('http', 'https')
}

/** Returns the ingress-nginx annotations whose name or value the router does not support. */
export const unsupportedAnnotations = (ingress: Ingress): readonly string[] =>
  Object.entries(annotationsOf(ingress))
    .filter(([name, value]) => getOwn(done, name)?.(value) !== true)
    .map(([name]) => `${prefix}${name}`)

export const isCanary = (ingress: Ingress): boolean => annotationsOf(ingress).canary === 'true'

export function routeOptionsOf(ingress: Ingress, secrets: ReadonlyMap<string, Secret>): RouteOptions | undefined {
  const say = annotationsOf(ingress)
  const ranges = (name: string): readonly string[] | undefined => say[name]?.split(',').flatMap(one => rangeOf(one.trim()))
  const seconds = Number(say['proxy-read-timeout'])
  const given: Partial<Record<keyof RouteOptions, unknown>> = {
    redirect: redirectOf(say),
    appRoot: say['app-root'],
    cors: say['enable-cors'] === 'true' ? corsOf(say) : undefined,
    allowed: ranges('whitelist-source-range') ?? ranges('allowlist-source-range'),
    denied: ranges('denylist-source-range'),
    login: say['auth-type'] === 'basic' ? loginOf(say, secrets.get(loginSecretOf(ingress))) : undefined,
    cookie: say.affinity === 'cookie' ? cookieOf(say) : undefined,
    bodyBytesMax: bytesOf(say['proxy-body-size']),
    answerMs: seconds > 0 ? seconds * 1000 : undefined,
    sentHost: say['upstream-vhost'],
    sentPrefix: say['x-forwarded-prefix'],
    isTls: say['backend-protocol']?.toUpperCase() === 'HTTPS' ? true : undefined
  }
  const known = Object.entries(given).filter(([, value]) => value !== undefined)
  return known.length === 0 ? undefined : (Object.fromEntries(known) as RouteOptions)
}

const rangeOf = (text: string): string | readonly [] =>
  text === '' ? [] : text.includes('/') ? text : `${text}/${text.includes(':') ? 128 : 32}`

function redirectOf(say: Annotations): RouteOptions['redirect'] {
  for (const [kind, usual] of [
    ['temporal', 302],
    ['permanent', 301]
  ] as const) {
    const location = say[`${kind}-redirect`]
    const status = Number(say[`${kind}-redirect-code`])
    if (location !== undefined) return { location, status: status >= 300 && status <= 308 ? status : usual }
  }
  return undefined
}

const corsOf = (say: Annotations): RouteOptions['cors'] => ({
  origins: (say['cors-allow-origin'] ?? '*').split(',').map(origin => origin.trim()),
  methods: say['cors-allow-methods'] ?? 'GET, PUT, POST, DELETE, PATCH, OPTIONS',
  headers:
    say['cors-allow-headers'] ??
    'DNT,Keep-Alive,User-Agent,X-Requested-With,If-Modified-Since,Cache-Control,Content-Type,Range,Authorization',
  ...(say['cors-expose-headers'] !== undefined && { exposed: say['cors-expose-headers'] }),
  isWithCredentials: say['cors-allow-credentials'] !== 'false',
  maxAgeSeconds: Number(say['cors-max-age'] ?? 1_728_000)
})

/** Returns the `namespace/name` of the Secret that holds the basic auth users. */
export function loginSecretOf(ingress: Ingress): string {
  const name = annotationsOf(ingress)['auth-secret'] ?? ''
  return name.includes('/') ? name : `${ingress.metadata.namespace ?? ''}/${name}`
}

/**
 * Reads the basic auth users from a Secret. By default, the key `auth` holds an htpasswd file. With the type
 * `auth-map`, each key is a user name and its value is the password hash.
 */
function loginOf(say: Annotations, secret: Secret | undefined): RouteOptions['login'] {
  const data = secret?.data ?? {}
  const lines =
    say['auth-secret-type'] === 'auth-map'
      ? Object.entries(data).map(([user, hash]) => `${user}:${atob(hash)}`)
      : atob(data.auth ?? '').split('\n')
  const hashes = lines.flatMap(line => {
    const [, user, hash] = /^([^:#]+):([^:\s]+)/.exec(line.trim()) ?? []
    return user === undefined || hash === undefined ? [] : [[user, hash]]
  })
  return { realm: say['auth-realm'] ?? 'Authentication Required', hashes: Object.fromEntries(hashes) }
}

const cookieOf = (say: Annotations): RouteOptions['cookie'] => ({
  name: say['session-cookie-name'] ?? 'INGRESSCOOKIE',
  ...(say['session-cookie-path'] !== undefined && { path: say['session-cookie-path'] }),
  ...(say['session-cookie-max-age'] !== undefined && { maxAgeSeconds: Number(say['session-cookie-max-age']) })
})

/** Converts an nginx size such as `8m` to bytes. */
function bytesOf(size: string | undefined): number | undefined {
  const [, number, unit = ''] = /^(\d+)([kmg]?)$/i.exec(size?.trim() ?? '') ?? []
  return number === undefined ? undefined : Number(number) * 1024 ** ' kmg'.indexOf(unit.toLowerCase() || ' ')
}

export function canaryOf(ingress: Ingress, endpoints: readonly SocketAddress[]): Canary {
  const say = annotationsOf(ingress)
  const name = say['canary-by-header']
  const [value, pattern] = [say['canary-by-header-value'], say['canary-by-header-pattern']]
  return {
    endpoints,
    weight: Number(say['canary-weight'] ?? 0) || 0,
    weightTotal: Number(say['canary-weight-total'] ?? 100) || 100,
    ...(name !== undefined && { header: { name, ...(value !== undefined && { value }), ...(pattern !== undefined && { pattern }) } }),
    ...(say['canary-by-cookie'] !== undefined && { cookie: say['canary-by-cookie'] })
  }
}
