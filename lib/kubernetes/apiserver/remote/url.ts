// Parses the URLs of outgoing requests and resolves redirect locations against them (RFC 3986, section 5).

export interface Url {
  readonly scheme: 'http' | 'https'
  /** A hostname, or an IP address without brackets. */
  readonly host: string
  readonly port: number
  /** Includes the query string. */
  readonly path: string
}

const defaultPorts = { http: 80, https: 443 }
const portMax = 65_535
const urlPattern = /^(https?):\/\/(?:\[([\da-f:.]+)\]|([^\s:/?#@[\]]+))(?::(\d{1,5}))?([/?][^#]*)?(?:#.*)?$/i

/** Returns undefined if the text is not an HTTP or HTTPS URL, or if it contains user information. */
export function parseUrl(text: string): Url | undefined {
  const [, rawScheme, address, name, port, rest = ''] = urlPattern.exec(text) ?? []
  const host = address ?? name
  if (rawScheme === undefined || host === undefined || Number(port) > portMax) return undefined
  const scheme = rawScheme.toLowerCase() as Url['scheme']
  const path = rest.replace(/[^!-~]+/g, encodeURIComponent)
  return {
    scheme,
    host,
    port: port === undefined ? defaultPorts[scheme] : Number(port),
    path: path.startsWith('/') ? path : `/${path}`
  }
}

/** Returns the host and port in the format of the Host header. */
export const authorityOf = ({ scheme, host, port }: Url): string =>
  `${host.includes(':') ? `[${host}]` : host}${port === defaultPorts[scheme] ? '' : `:${port}`}`

export const isSameServer = (a: Url, b: Url): boolean => a.host === b.host && a.port === b.port

/** Resolves a possibly relative `reference` against `base`. */
export function resolveUrl(base: Url, reference: string): Url | undefined {
  const [basePath = ''] = base.path.split('?', 1)
  const origin = `${base.scheme}://${authorityOf(base)}`
  const folder = reference.startsWith('/')
    ? ''
    : /^[?#]/.test(reference)
      ? basePath
      : basePath.slice(0, basePath.lastIndexOf('/') + 1)
  const isAbsolute = /^[a-z][a-z\d+.-]*:/i.test(reference)
  const url = parseUrl(
    isAbsolute ? reference : reference.startsWith('//') ? `${base.scheme}:${reference}` : origin + folder + reference
  )
  return url && { ...url, path: url.path.replace(/^[^?]*/, removeDotSegments) }
}

function removeDotSegments(path: string): string {
  const segments: string[] = []
  for (const segment of path
    .replace(/\/\.\.?$/, '$&/')
    .split('/')
    .slice(1)) {
    if (segment === '..') segments.pop()
    else if (segment !== '.') segments.push(segment)
  }
  return `/${segments.join('/')}`
}

/**
 * Removes duplicate and trailing slashes, as client-go does for a webhook path. envtest configures URLs such as
 * `https://127.0.0.1:9443//validate`, which its own server would otherwise redirect.
 */
export const cleanPath = (path: string): string => removeDotSegments(`/${path}`.replace(/\/+/g, '/')).replace(/\/$/, '')
