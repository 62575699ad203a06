// The CEL functions for URLs. As with Go's `ParseRequestURI` (net/url), the input must be an absolute URL or an
// absolute path.

import { percentDecode, percentEncode } from '../../../runtime/std/index.js'
import { ErrorValue, List, type MapEntry, type MapKey, MapValue, OpaqueValue, type Value } from '../values/value.js'
import { type FunctionLibrary, typesByName } from './function-signature-parser.js'

interface UrlComponents {
  readonly scheme: string
  /** The host, including the port. */
  readonly host: string
  readonly path: string
  readonly query: string
}

export class UrlValue extends OpaqueValue {
  readonly type = typesByName.URL as (typeof typesByName)[string]
  readonly text: string
  readonly parts: UrlComponents

  constructor(text: string, parts: UrlComponents) {
    super()
    this.text = text
    this.parts = parts
  }

  equals(other: OpaqueValue): boolean {
    return other instanceof UrlValue && other.text === this.text
  }
}

function hasControlCharacters(text: string): boolean {
  for (let at = 0; at < text.length; at++) if (text.charCodeAt(at) < 0x20 || text.charCodeAt(at) === 0x7f) return true
  return false
}

const invalidEscapePattern = /%(?![0-9a-fA-F]{2})/

/** Returns the components of the URL, or an error message if it is invalid. */
export function parseUrl(text: string): UrlComponents | string {
  const parseError = (reason: string): string => `parse ${JSON.stringify(text)}: ${reason}`
  if (text === '') return parseError('empty url')
  if (hasControlCharacters(text)) return parseError('net/url: invalid control character in URL')
  const [, scheme = ''] = /^([a-zA-Z][a-zA-Z0-9+.-]*):/.exec(text) ?? []
  if (scheme === '' && text.startsWith(':')) return parseError('missing protocol scheme')
  const withoutFragment = (scheme === '' ? text : text.slice(scheme.length + 1)).split('#', 1)[0] as string
  const queryStart = withoutFragment.indexOf('?')
  const rest = queryStart < 0 ? withoutFragment : withoutFragment.slice(0, queryStart)
  const query = queryStart < 0 ? '' : withoutFragment.slice(queryStart + 1)
  const shared = { scheme: scheme.toLowerCase(), query }
  if (!rest.startsWith('/'))
    return scheme === '' ? parseError('invalid URI for request') : { ...shared, host: '', path: '' }
  if (scheme === '' || !rest.startsWith('//')) {
    const invalidEscape = invalidEscapePattern.exec(rest)
    return invalidEscape === null
      ? { ...shared, host: '', path: rest }
      : parseError(`invalid URL escape ${JSON.stringify(rest.slice(invalidEscape.index, invalidEscape.index + 3))}`)
  }
  const end = rest.indexOf('/', 2)
  const authority = end < 0 ? rest.slice(2) : rest.slice(2, end)
  const host = authority.slice(authority.lastIndexOf('@') + 1)
  const reason = validateHost(host)
  return reason === undefined ? { ...shared, host, path: end < 0 ? '' : rest.slice(end) } : parseError(reason)
}

function validateHost(host: string): string | undefined {
  const close = host.lastIndexOf(']')
  if (host.startsWith('[') && close < 0) return "missing ']' in host"
  const colon = host.indexOf(':', close + 1)
  if (colon >= 0 && !/^:\d*$/.test(host.slice(colon)))
    return `invalid port ${JSON.stringify(host.slice(host.lastIndexOf(':')))} after host`
  const character = /[\s"<>\\^`{|}]/.exec(host)?.[0]
  return character === undefined ? undefined : `invalid character ${JSON.stringify(character)} in host name`
}

const portOf = ({ host }: UrlComponents): string => /:(\d*)$/.exec(host.slice(host.lastIndexOf(']') + 1))?.[1] ?? ''

function hostnameOf(parts: UrlComponents): string {
  const bare = parts.host.replace(/:\d*$/, found => (parts.host.endsWith(']') ? found : ''))
  return bare.startsWith('[') && bare.endsWith(']') ? bare.slice(1, -1) : bare
}

const escapePath = (path: string): string => path.replace(/[^\w.~!$&'()*+,;=:@[\]/%-]+/g, percentEncode)

const decodePart = (text: string): string | undefined => percentDecode(text.replaceAll('+', ' '))

function queryOf({ query }: UrlComponents): Value {
  const values = new Map<string, string[]>()
  for (const pair of query.split('&')) {
    if (pair === '' || pair.includes(';')) continue
    const [name = '', ...rest] = pair.split('=')
    const key = decodePart(name)
    const value = decodePart(rest.join('='))
    if (key === undefined || value === undefined) continue
    values.getOrInsert(key, []).push(value)
  }
  return new MapValue(
    new Map<MapKey, MapEntry>([...values].map(([key, list]) => [key, { key, value: new List(list) }]))
  )
}

const accessor = (read: (parts: UrlComponents) => Value) => ({
  'URL.() -> string': ({ parts }: UrlValue) => read(parts)
})

export const urlLibrary: FunctionLibrary = {
  url: {
    '(string) -> URL': (text: string) => {
      const parts = parseUrl(text)
      return typeof parts === 'string'
        ? new ErrorValue(`URL parse error during conversion from string: ${parts}`)
        : new UrlValue(text, parts)
    }
  },
  isURL: { '(string) -> bool': (text: string) => typeof parseUrl(text) !== 'string' },
  getScheme: accessor(({ scheme }) => scheme),
  getHost: accessor(({ host }) => host),
  getHostname: accessor(hostnameOf),
  getPort: accessor(portOf),
  getEscapedPath: accessor(({ path }) => escapePath(path)),
  getQuery: { 'URL.() -> map(string, list(string))': ({ parts }: UrlValue) => queryOf(parts) }
}
