// The CEL functions for URLs. As with Go's `ParseRequestURI` (net/url), the input must be an absolute URL or an absolute path.

import { addTo, percentDecoded, percentEncoded } from '../../../runtime/std/index.js'
import { Dictionary, type Entry, Failure, type Key, List, Special, type Value } from '../values/value.js'
import { type Library, typeNames } from './signature.js'

interface Parts {
  readonly scheme: string
  /** The host, including the port. */
  readonly host: string
  readonly path: string
  readonly query: string
}

export class Url extends Special {
  readonly type = typeNames.URL as (typeof typeNames)[string]
  readonly text: string
  readonly parts: Parts

  constructor(text: string, parts: Parts) {
    super()
    this.text = text
    this.parts = parts
  }

  equals(other: Special): boolean {
    return other instanceof Url && other.text === this.text
  }
}

function hasControls(text: string): boolean {
  for (let at = 0; at < text.length; at++) if (text.charCodeAt(at) < 0x20 || text.charCodeAt(at) === 0x7f) return true
  return false
}

const wrongEscape = /%(?![0-9a-fA-F]{2})/

/** Returns the components of the URL, or an error message if it is invalid. */
export function parseUrl(text: string): Parts | string {
  const fault = (why: string): string => `parse ${JSON.stringify(text)}: ${why}`
  if (text === '') return fault('empty url')
  if (hasControls(text)) return fault('net/url: invalid control character in URL')
  const [, scheme = ''] = /^([a-zA-Z][a-zA-Z0-9+.-]*):/.exec(text) ?? []
  if (scheme === '' && text.startsWith(':')) return fault('missing protocol scheme')
  const whole = (scheme === '' ? text : text.slice(scheme.length + 1)).split('#', 1)[0] as string
  const mark = whole.indexOf('?')
  const rest = mark < 0 ? whole : whole.slice(0, mark)
  const query = mark < 0 ? '' : whole.slice(mark + 1)
  const shared = { scheme: scheme.toLowerCase(), query }
  if (!rest.startsWith('/')) return scheme === '' ? fault('invalid URI for request') : { ...shared, host: '', path: '' }
  if (scheme === '' || !rest.startsWith('//')) {
    const wrong = wrongEscape.exec(rest)
    return wrong === null
      ? { ...shared, host: '', path: rest }
      : fault(`invalid URL escape ${JSON.stringify(rest.slice(wrong.index, wrong.index + 3))}`)
  }
  const end = rest.indexOf('/', 2)
  const authority = end < 0 ? rest.slice(2) : rest.slice(2, end)
  const host = authority.slice(authority.lastIndexOf('@') + 1)
  const why = hostFault(host)
  return why === undefined ? { ...shared, host, path: end < 0 ? '' : rest.slice(end) } : fault(why)
}

function hostFault(host: string): string | undefined {
  const close = host.lastIndexOf(']')
  if (host.startsWith('[') && close < 0) return "missing ']' in host"
  const colon = host.indexOf(':', close + 1)
  if (colon >= 0 && !/^:\d*$/.test(host.slice(colon))) return `invalid port ${JSON.stringify(host.slice(host.lastIndexOf(':')))} after host`
  const character = /[\s"<>\\^`{|}]/.exec(host)?.[0]
  return character === undefined ? undefined : `invalid character ${JSON.stringify(character)} in host name`
}

const portOf = ({ host }: Parts): string => /:(\d*)$/.exec(host.slice(host.lastIndexOf(']') + 1))?.[1] ?? ''

function hostnameOf(parts: Parts): string {
  const bare = parts.host.replace(/:\d*$/, found => (parts.host.endsWith(']') ? found : ''))
  return bare.startsWith('[') && bare.endsWith(']') ? bare.slice(1, -1) : bare
}

const escapePath = (path: string): string => path.replace(/[^\w.~!$&'()*+,;=:@[\]/%-]+/g, percentEncoded)

const decodePart = (text: string): string | undefined => percentDecoded(text.replaceAll('+', ' '))

function queryOf({ query }: Parts): Value {
  const values = new Map<string, string[]>()
  for (const pair of query.split('&')) {
    if (pair === '' || pair.includes(';')) continue
    const [name = '', ...rest] = pair.split('=')
    const key = decodePart(name)
    const value = decodePart(rest.join('='))
    if (key === undefined || value === undefined) continue
    addTo(values, key, value)
  }
  return new Dictionary(new Map<Key, Entry>([...values].map(([key, list]) => [key, { key, value: new List(list) }])))
}

const reading = (read: (parts: Parts) => Value) => ({ 'URL.() -> string': ({ parts }: Url) => read(parts) })

export const urls: Library = {
  url: {
    '(string) -> URL': (text: string) => {
      const parts = parseUrl(text)
      return typeof parts === 'string' ? new Failure(`URL parse error during conversion from string: ${parts}`) : new Url(text, parts)
    }
  },
  isURL: { '(string) -> bool': (text: string) => typeof parseUrl(text) !== 'string' },
  getScheme: reading(({ scheme }) => scheme),
  getHost: reading(({ host }) => host),
  getHostname: reading(hostnameOf),
  getPort: reading(portOf),
  getEscapedPath: reading(({ path }) => escapePath(path)),
  getQuery: { 'URL.() -> map(string, list(string))': ({ parts }: Url) => queryOf(parts) }
}
