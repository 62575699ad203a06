// Parses the method and path of a request into its verb and resource, as upstream's RequestInfo does.

import { addTo } from '../../../runtime/std/index.js'
import { errors } from '../../object/index.js'

export interface Query {
  get(name: string): string | undefined
  all(name: string): readonly string[]
}

export type ResourceVerb = 'create' | 'get' | 'list' | 'watch' | 'update' | 'patch' | 'delete' | 'deletecollection'

export interface ResourceRequest {
  readonly verb: ResourceVerb
  readonly group: string
  readonly version: string
  readonly resource: string
  readonly subresource: string // Empty if there is no subresource.
  readonly namespace: string // Empty if the path has no namespace.
  readonly name: string // Empty for a collection.
  /** The path after the subresource, which a proxy forwards to its target. */
  readonly rest: string
}

export interface RequestTarget {
  readonly path: string
  readonly query: Query
  /** This is undefined for a non-resource request, such as discovery, health or OpenAPI. */
  readonly resource: ResourceRequest | undefined
}

export const isRead = (verb: string): boolean => verb === 'get' || verb === 'list' || verb === 'watch'

const longRunning = ['attach', 'exec', 'log', 'portforward', 'proxy']

/** As upstream, these subresources take no flow control seat and have no timeout. */
export const isLongRunning = (subresource: string): boolean => subresource !== '' && longRunning.includes(subresource)

const queryPairsMax = 256

/** Caches the last result, because several stages parse the same request one after another. */
let last: { readonly method: string; readonly url: string; readonly target: RequestTarget } | undefined

export function parseTarget(method: string, url: string): RequestTarget {
  if (last === undefined || last.url !== url || last.method !== method) last = { method, url, target: parse(method, url) }
  return last.target
}

function parse(method: string, url: string): RequestTarget {
  const mark = url.indexOf('?')
  const path = mark < 0 ? url : url.slice(0, mark)
  const query = mark < 0 ? emptyQuery : parseQuery(url.slice(mark + 1))
  return { path, query, resource: parseResource(method, path, query) }
}

const isTrue = (text: string | undefined): boolean => text !== undefined && text.toLowerCase() !== 'false' && text !== '0'

/** Reads a boolean query parameter. As upstream, any value except `false` and `0` is true. */
export const flag = (query: Query, name: string): boolean => isTrue(query.get(name))

function parseResource(method: string, path: string, query: Query): ResourceRequest | undefined {
  const parts = partsOf(decode(path))
  const head = parts[0]
  if (parts.length < 3 || (head !== 'api' && head !== 'apis') || (head === 'apis' && parts.length < 4)) return undefined
  const group = head === 'api' ? '' : (parts[1] as string)
  let at = head === 'api' ? 2 : 3
  const version = parts[at - 1] as string
  const oldWatch = parts[at] === 'watch' && parts.length > at + 1
  if (oldWatch) at++
  let namespace = ''
  // A Namespace is itself a resource, so `status` and `finalize` after its name are its subresources.
  const below = parts[at + 2]
  if (parts[at] === 'namespaces' && below !== undefined && below !== 'status' && below !== 'finalize') {
    namespace = parts[at + 1] as string
    at += 2
  }
  const { [at]: resource = '', [at + 1]: name = '', [at + 2]: subresource = '' } = parts
  if (resource === 'namespaces' && name !== '') namespace = name
  // The target of a proxy may support methods that the API itself does not.
  const verb = oldWatch ? 'watch' : verbOf(method === 'OPTIONS' && subresource === 'proxy' ? 'GET' : method, name, query)
  const rest = parts.length > at + 3 ? parts.slice(at + 3).join('/') : ''
  return verb === undefined ? undefined : { verb, group, version, resource, subresource, namespace, name, rest }
}

/**
 * Splits a decoded path into segments. As in Go, an escaped slash is also a separator, and leading and trailing slashes
 * are ignored.
 */
function partsOf(path: string): readonly string[] {
  const isPlain = path.startsWith('/') && !path.startsWith('//') && !path.endsWith('/')
  return (isPlain ? path.slice(1) : path.replace(/^\/+|(?<!\/)\/+$/g, '')).split('/')
}

function verbOf(method: string, name: string, query: Query): ResourceVerb | undefined {
  switch (method) {
    case 'GET':
    case 'HEAD':
      return name !== '' ? 'get' : flag(query, 'watch') ? 'watch' : 'list'
    case 'POST':
      return 'create'
    case 'PUT':
      return 'update'
    case 'PATCH':
      return 'patch'
    case 'DELETE':
      return name !== '' ? 'delete' : 'deletecollection'
    default:
      return undefined
  }
}

const none: readonly string[] = []
const emptyQuery: Query = { get: () => undefined, all: () => none }

function parseQuery(text: string): Query {
  const values = new Map<string, string[]>()
  const pairs = text.split('&')
  if (pairs.length > queryPairsMax) throw errors.badRequest(`the query has more than ${queryPairsMax} parameters`)
  for (const pair of pairs) {
    if (pair === '') continue
    const equals = pair.indexOf('=')
    const name = decode(plus(equals < 0 ? pair : pair.slice(0, equals)))
    const value = equals < 0 ? '' : decode(plus(pair.slice(equals + 1)))
    addTo(values, name, value)
  }
  return { get: name => values.get(name)?.[0], all: name => values.get(name) ?? none }
}

const plus = (text: string): string => text.replaceAll('+', ' ')

function decode(text: string): string {
  if (!text.includes('%')) return text
  try {
    return decodeURIComponent(text)
  } catch {
    throw errors.badRequest(`invalid URL escape ${JSON.stringify(text)}`)
  }
}
