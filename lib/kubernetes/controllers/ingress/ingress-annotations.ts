// Pure functions that translate ingress-nginx annotations into router options, using the defaults of ingress-nginx.

import type { SocketAddress } from '../../../io/sockets/index.js'
import { getOwn } from '../../../runtime/std/index.js'
import type { Lister } from '../../client/index.js'
import type { Ingress, Secret } from '../../kinds/index.js'
import type { Canary, RouteOptions } from '../../network/index.js'

const prefix = 'nginx.ingress.kubernetes.io/'

/** The ingress-nginx annotations of an Ingress, keyed by name without the `nginx.ingress.kubernetes.io/` prefix. */
export type NginxAnnotations = Readonly<Record<string, string>>

export const nginxAnnotationsOf = ({ metadata }: Ingress): NginxAnnotations =>
  Object.fromEntries(
    Object.entries(metadata.annotations ?? {}).flatMap(([name, value]) =>
      name.startsWith(prefix) ? [[name.slice(prefix.length), value]] : []
    )
  )

type ValuePredicate = (value: string) => boolean

const anyValue: ValuePredicate = () => true
const oneOf =
  (...values: readonly string[]): ValuePredicate =>
  value =>
    values.includes(value.toLowerCase())

/** The annotations that the router supports, each with a predicate for its supported values. */
const supportedAnnotations: Readonly<Record<string, ValuePredicate>> = {
  ...Object.fromEntries(
    `ssl-redirect force-ssl-redirect rewrite-target use-regex app-root server-alias upstream-vhost x-forwarded-prefix
     permanent-redirect permanent-redirect-code temporal-redirect temporal-redirect-code
     enable-cors cors-allow-origin cors-allow-methods cors-allow-headers cors-expose-headers cors-allow-credentials cors-max-age
     auth-secret auth-realm whitelist-source-range allowlist-source-range denylist-source-range
     session-cookie-name session-cookie-path session-cookie-max-age
     canary canary-weight canary-weight-total canary-by-header canary-by-header-value canary-by-header-pattern canary-by-cookie
     proxy-body-size proxy-read-timeout`
      .split(/\s+/)
      .map(name => [name, anyValue])
  ),
  affinity: oneOf('cookie'),
  'affinity-mode': oneOf('persistent'),
  'auth-type': oneOf('basic'),
  'auth-secret-type': oneOf('auth-file', 'auth-map'),
  'backend-protocol': oneOf('http', 'https')
}

/** Returns the ingress-nginx annotations whose name or value the router does not support. */
export const unsupportedAnnotations = (ingress: Ingress): readonly string[] =>
  Object.entries(nginxAnnotationsOf(ingress))
    .filter(([name, value]) => getOwn(supportedAnnotations, name)?.(value) !== true)
    .map(([name]) => `${prefix}${name}`)

export const isCanary = (ingress: Ingress): boolean => nginxAnnotationsOf(ingress).canary === 'true'

export function routeOptionsOf(ingress: Ingress, secrets: Pick<Lister<Secret>, 'get'>): RouteOptions | undefined {
  const annotations = nginxAnnotationsOf(ingress)
  const parseRanges = (name: string): readonly string[] | undefined =>
    getOwn(annotations, name)
      ?.split(',')
      .flatMap(range => toCidr(range.trim()))
  const seconds = Number(annotations['proxy-read-timeout'])
  const options: Partial<Record<keyof RouteOptions, unknown>> = {
    redirect: redirectOf(annotations),
    appRoot: annotations['app-root'],
    cors: annotations['enable-cors'] === 'true' ? corsOf(annotations) : undefined,
    allowed: parseRanges('whitelist-source-range') ?? parseRanges('allowlist-source-range'),
    denied: parseRanges('denylist-source-range'),
    login:
      annotations['auth-type'] === 'basic'
        ? parseBasicAuth(annotations, secrets.get(authSecretKeyOf(ingress)))
        : undefined,
    cookie: annotations.affinity === 'cookie' ? cookieOf(annotations) : undefined,
    bodyBytesMax: parseNginxSize(annotations['proxy-body-size']),
    answerMs: seconds > 0 ? seconds * 1000 : undefined,
    sentHost: annotations['upstream-vhost'],
    sentPrefix: annotations['x-forwarded-prefix'],
    isTls: annotations['backend-protocol']?.toUpperCase() === 'HTTPS' ? true : undefined
  }
  const definedEntries = Object.entries(options).filter(([, value]) => value !== undefined)
  return definedEntries.length === 0 ? undefined : (Object.fromEntries(definedEntries) as RouteOptions)
}

const toCidr = (text: string): string | readonly [] =>
  text === '' ? [] : text.includes('/') ? text : `${text}/${text.includes(':') ? 128 : 32}`

function redirectOf(annotations: NginxAnnotations): RouteOptions['redirect'] {
  for (const [kind, defaultStatus] of [
    ['temporal', 302],
    ['permanent', 301]
  ] as const) {
    const location = annotations[`${kind}-redirect`]
    const status = Number(annotations[`${kind}-redirect-code`])
    if (location !== undefined) return { location, status: status >= 300 && status <= 308 ? status : defaultStatus }
  }
  return undefined
}

const corsOf = (annotations: NginxAnnotations): RouteOptions['cors'] => ({
  origins: (annotations['cors-allow-origin'] ?? '*').split(',').map(origin => origin.trim()),
  methods: annotations['cors-allow-methods'] ?? 'GET, PUT, POST, DELETE, PATCH, OPTIONS',
  headers:
    annotations['cors-allow-headers'] ??
    'DNT,Keep-Alive,User-Agent,X-Requested-With,If-Modified-Since,Cache-Control,Content-Type,Range,Authorization',
  ...(annotations['cors-expose-headers'] !== undefined && { exposed: annotations['cors-expose-headers'] }),
  isWithCredentials: annotations['cors-allow-credentials'] !== 'false',
  maxAgeSeconds: Number(annotations['cors-max-age'] ?? 1_728_000)
})

/** Returns the `namespace/name` of the Secret that holds the basic auth users. */
export function authSecretKeyOf(ingress: Ingress): string {
  const name = nginxAnnotationsOf(ingress)['auth-secret'] ?? ''
  return name.includes('/') ? name : `${ingress.metadata.namespace ?? ''}/${name}`
}

/**
 * Reads the basic auth users from a Secret. By default, the key `auth` holds an htpasswd file. With the type
 * `auth-map`, each key is a user name and its value is the password hash.
 */
function parseBasicAuth(annotations: NginxAnnotations, secret: Secret | undefined): RouteOptions['login'] {
  const data = secret?.data ?? {}
  const lines =
    annotations['auth-secret-type'] === 'auth-map'
      ? Object.entries(data).map(([user, hash]) => `${user}:${atob(hash)}`)
      : atob(data.auth ?? '').split('\n')
  const hashes = lines.flatMap(line => {
    const [, user, hash] = /^([^:#]+):([^:\s]+)/.exec(line.trim()) ?? []
    return user === undefined || hash === undefined ? [] : [[user, hash]]
  })
  return { realm: annotations['auth-realm'] ?? 'Authentication Required', hashes: Object.fromEntries(hashes) }
}

const cookieOf = (annotations: NginxAnnotations): RouteOptions['cookie'] => ({
  name: annotations['session-cookie-name'] ?? 'INGRESSCOOKIE',
  ...(annotations['session-cookie-path'] !== undefined && { path: annotations['session-cookie-path'] }),
  ...(annotations['session-cookie-max-age'] !== undefined && {
    maxAgeSeconds: Number(annotations['session-cookie-max-age'])
  })
})

/** Converts an nginx size such as `8m` to bytes. */
function parseNginxSize(size: string | undefined): number | undefined {
  const [, number, unit = ''] = /^(\d+)([kmg]?)$/i.exec(size?.trim() ?? '') ?? []
  return number === undefined ? undefined : Number(number) * 1024 ** ' kmg'.indexOf(unit.toLowerCase() || ' ')
}

export function canaryOf(ingress: Ingress, endpoints: readonly SocketAddress[]): Canary {
  const annotations = nginxAnnotationsOf(ingress)
  const name = annotations['canary-by-header']
  const [value, pattern] = [annotations['canary-by-header-value'], annotations['canary-by-header-pattern']]
  return {
    endpoints,
    weight: Number(annotations['canary-weight'] ?? 0) || 0,
    weightTotal: Number(annotations['canary-weight-total'] ?? 100) || 100,
    ...(name !== undefined && {
      header: { name, ...(value !== undefined && { value }), ...(pattern !== undefined && { pattern }) }
    }),
    ...(annotations['canary-by-cookie'] !== undefined && { cookie: annotations['canary-by-cookie'] })
  }
}
