// Decides which endpoints and proxies a pull uses, and where a registry may redirect the client.
//
// A pod's author chooses the registry and may control it, even behind a NodePort on the host's loopback. A registry
// therefore cannot direct the client to another origin that uses plain HTTP, has an unverified certificate or names the
// host itself. Only the user's configuration can allow those.

import { ipScopeOf, isInRange, parseIp, parseIpRange } from '../../../runtime/std/index.js'

export type Env = Readonly<Record<string, string | undefined>>

export interface RegistryEndpoint {
  /** The registry name under which this endpoint's credentials are stored. */
  readonly registry: string
  /** The base URL, which ends with `/v2/` or with a mirror's path below that. */
  readonly url: URL
  /** If true, the certificate is not verified, and plain HTTP is tried if TLS fails. */
  readonly isInsecure: boolean
  readonly isMirror: boolean
}

const splitList = (text = ''): string[] => text.split(/[\s,]+/).filter(Boolean)
export const hostOf = (url: URL): string => url.hostname.replace(/^\[|\]$/g, '')
export const portOf = (url: URL): number => Number(url.port || (url.protocol === 'https:' ? 443 : 80))
export const isLocalName = (host: string): boolean => /(^|\.)localhost\.?$/.test(host)

function scopeOfHost(url: URL): ReturnType<typeof ipScopeOf> {
  const ip = parseIp(hostOf(url))
  return isLocalName(url.hostname) ? 'loopback' : ip && ipScopeOf(ip)
}

/** Returns the mirrors in the configured order, followed by the registry itself. */
export function endpointsOf(registry: string, env: Env): readonly RegistryEndpoint[] {
  const endpoint = (address: string, isMirror: boolean): RegistryEndpoint => {
    const text = address.includes('://') ? address : `https://${address}`
    const url = URL.canParse(text) ? new URL(text) : undefined
    if (url === undefined || !/^https?:$/.test(url.protocol) || url.username !== '')
      throw new Error(
        isMirror ? `KABUKI_REGISTRY_MIRRORS: expected [REGISTRY=]URL, without a user` : `invalid registry ${registry}`
      )
    url.pathname = `/v2${url.pathname.replace(/^\/v2(?=\/|$)|\/$/g, '')}/`
    const isInsecure = scopeOfHost(url) === 'loopback' || isListedInsecure(url, env)
    return { registry: isMirror ? url.host : registry, url, isInsecure, isMirror }
  }
  const mirrors = splitList(env.KABUKI_REGISTRY_MIRRORS)
    .map(entry => (entry.includes('=') ? entry.split('=') : ['docker.io', entry]))
    .filter(([mirroredRegistry]) => mirroredRegistry === registry || mirroredRegistry === '*')
  return [
    ...mirrors.map(([, url = '']) => endpoint(url, true)),
    endpoint(registry === 'docker.io' ? 'registry-1.docker.io' : registry, false)
  ]
}

/**
 * Throws unless a redirect or a challenge's realm may point to this URL. The result says whether to skip certificate
 * verification.
 */
export function checkTarget(url: URL, from: RegistryEndpoint, env: Env): { readonly isInsecure: boolean } {
  if (!/^https?:$/.test(url.protocol))
    throw new Error('the registry points to an address that is neither HTTP nor HTTPS')
  if (url.origin === from.url.origin) return from
  if (isListedInsecure(url, env)) return { isInsecure: true }
  if (url.protocol === 'https:' && scopeOfHost(url) === undefined) return { isInsecure: false }
  throw new Error(
    `the registry points to ${url.origin}, which is local or plain HTTP: to allow it, add ${url.host} to KABUKI_INSECURE_REGISTRIES`
  )
}

/** As in Docker's `insecure-registries`, an entry is `host`, `host:port` or a CIDR range. */
const isListedInsecure = (url: URL, env: Env): boolean =>
  splitList(env.KABUKI_INSECURE_REGISTRIES?.toLowerCase())
    .map(entry => entry.replace(/^https?:\/\/|\/$/g, ''))
    .some(entry => entry === url.host || entry === `${url.hostname}:${portOf(url)}` || isInRangeOf(entry, url))

function isInRangeOf(entry: string, url: URL): boolean {
  const [range, ip] = [entry.includes('/') ? parseIpRange(entry) : undefined, parseIp(hostOf(url))]
  return range !== undefined && ip !== undefined && isInRange(range, ip)
}

/** Reads the proxy variables as Go does (golang.org/x/net/http/httpproxy), which matches Docker and containerd. */
export function proxyFor(url: URL, env: Env): URL | undefined {
  const name = url.protocol === 'https:' ? 'HTTPS_PROXY' : 'HTTP_PROXY'
  const proxy = env[name] || env[name.toLowerCase()]
  if (!proxy || scopeOfHost(url) === 'loopback') return undefined
  if (splitList((env.NO_PROXY || env.no_proxy)?.toLowerCase()).some(entry => isExempt(url, entry))) return undefined
  const text = proxy.includes('://') ? proxy : `http://${proxy}`
  if (!/^https?:/i.test(text) || !URL.canParse(text))
    throw new Error(`${name} must be a URL that begins with http:// or https://`)
  return new URL(text)
}

function isExempt(url: URL, entry: string): boolean {
  if (entry === '*' || entry === hostOf(url) || isInRangeOf(entry, url)) return true
  const [, host = '', port] = /^\*?(.*?)(?::(\d+))?$/.exec(entry) ?? []
  if (port !== undefined && Number(port) !== portOf(url)) return false
  return host === url.hostname || url.hostname.endsWith(host.startsWith('.') ? host : `.${host}`)
}
