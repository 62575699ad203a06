// URL: where a request to another server goes, and where a redirect leads from there (RFC 3986, section 5).

export interface Url {
  readonly scheme: 'http' | 'https'
  /** A hostname, or an IP address without brackets. */
  readonly host: string
  readonly port: number
  /** Includes the query string. */
  readonly path: string
}

const usualPorts = { http: 80, https: 443 }
const portMax = 65_535
const form = /^(https?):\/\/(?:\[([\da-f:.]+)\]|([^\s:/?#@[\]]+))(?::(\d{1,5}))?([/?][^#]*)?(?:#.*)?$/i

/** Undefined: it is none of HTTP, or has a user in it. */
export function parseUrl(text: string): Url | undefined {
  const [, given, address, name, port, rest = ''] = form.exec(text) ?? []
  const host = address ?? name
  if (given === undefined || host === undefined || Number(port) > portMax) return undefined
  const scheme = given.toLowerCase() as Url['scheme']
  const path = rest.replace(/[^!-~]+/g, encodeURIComponent)
  return { scheme, host, port: port === undefined ? usualPorts[scheme] : Number(port), path: path.startsWith('/') ? path : `/${path}` }
}

/** As the field `Host` has it. */
export const authorityOf = ({ scheme, host, port }: Url): string =>
  `${host.includes(':') ? `[${host}]` : host}${port === usualPorts[scheme] ? '' : `:${port}`}`

export const isSameServer = (a: Url, b: Url): boolean => a.host === b.host && a.port === b.port

/** What `reference` means to somebody who is at `base`. */
export function resolveUrl(base: Url, reference: string): Url | undefined {
  const [own = ''] = base.path.split('?', 1)
  const origin = `${base.scheme}://${authorityOf(base)}`
  const folder = reference.startsWith('/') ? '' : /^[?#]/.test(reference) ? own : own.slice(0, own.lastIndexOf('/') + 1)
  const isAbsolute = /^[a-z][a-z\d+.-]*:/i.test(reference)
  const url = parseUrl(isAbsolute ? reference : reference.startsWith('//') ? `${base.scheme}:${reference}` : origin + folder + reference)
  return url && { ...url, path: url.path.replace(/^[^?]*/, withoutDots) }
}

function withoutDots(path: string): string {
  const parts: string[] = []
  for (const part of path
    .replace(/\/\.\.?$/, '$&/')
    .split('/')
    .slice(1)) {
    if (part === '..') parts.pop()
    else if (part !== '.') parts.push(part)
  }
  return `/${parts.join('/')}`
}

/**
 * As client-go joins the path of a webhook: without double slashes, and without one at the end. envtest writes
 * `https://127.0.0.1:9443//validate`, and would be sent elsewhere by its own server.
 */
export const cleanPath = (path: string): string => withoutDots(`/${path}`.replace(/\/+/g, '/')).replace(/\/$/, '')
