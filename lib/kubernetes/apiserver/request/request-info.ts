// Parses the method and path of a request into its verb and resource, as upstream's RequestInfo does.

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

export const isReadVerb = (verb: string): boolean => verb === 'get' || verb === 'list' || verb === 'watch'

const longRunning = ['attach', 'exec', 'log', 'portforward', 'proxy']

/** As upstream, these subresources take no flow control seat and have no timeout. */
export const isLongRunning = (subresource: string): boolean => subresource !== '' && longRunning.includes(subresource)

const queryPairsMax = 256

/** Caches the last result, because several stages parse the same request one after another. */
let lastParsed: { readonly method: string; readonly url: string; readonly target: RequestTarget } | undefined

export function parseTarget(method: string, url: string): RequestTarget {
  if (lastParsed === undefined || lastParsed.url !== url || lastParsed.method !== method)
    lastParsed = { method, url, target: parse(method, url) }
  return lastParsed.target
}

function parse(method: string, url: string): RequestTarget {
  const queryStart = url.indexOf('?')
  const path = queryStart < 0 ? url : url.slice(0, queryStart)
  const query = queryStart < 0 ? emptyQuery : parseQuery(url.slice(queryStart + 1))
  return { path, query, resource: parseResource(method, path, query) }
}

const isTrue = (text: string | undefined): boolean =>
  text !== undefined && text.toLowerCase() !== 'false' && text !== '0'

/** Reads a boolean query parameter. As upstream, any value except `false` and `0` is true. */
export const queryFlag = (query: Query, name: string): boolean => isTrue(query.get(name))

function parseResource(method: string, path: string, query: Query): ResourceRequest | undefined {
  const segments = splitPath(decode(path))
  const head = segments[0]
  if (segments.length < 3 || (head !== 'api' && head !== 'apis') || (head === 'apis' && segments.length < 4))
    return undefined
  const group = head === 'api' ? '' : (segments[1] as string)
  let at = head === 'api' ? 2 : 3
  const version = segments[at - 1] as string
  const isLegacyWatch = segments[at] === 'watch' && segments.length > at + 1
  if (isLegacyWatch) at++
  let namespace = ''
  // A Namespace is itself a resource, so `status` and `finalize` after its name are its subresources.
  const afterNamespace = segments[at + 2]
  if (
    segments[at] === 'namespaces' &&
    afterNamespace !== undefined &&
    afterNamespace !== 'status' &&
    afterNamespace !== 'finalize'
  ) {
    namespace = segments[at + 1] as string
    at += 2
  }
  const { [at]: resource = '', [at + 1]: name = '', [at + 2]: subresource = '' } = segments
  if (resource === 'namespaces' && name !== '') namespace = name
  // The target of a proxy may support methods that the API itself does not.
  const verb = isLegacyWatch
    ? 'watch'
    : verbOf(method === 'OPTIONS' && subresource === 'proxy' ? 'GET' : method, name, query)
  const rest = segments.length > at + 3 ? segments.slice(at + 3).join('/') : ''
  return verb === undefined ? undefined : { verb, group, version, resource, subresource, namespace, name, rest }
}

/**
 * Splits a decoded path into segments. As in Go, an escaped slash is also a separator, and leading and trailing slashes
 * are ignored.
 */
function splitPath(path: string): readonly string[] {
  const isPlain = path.startsWith('/') && !path.startsWith('//') && !path.endsWith('/')
  return (isPlain ? path.slice(1) : path.replace(/^\/+|(?<!\/)\/+$/g, '')).split('/')
}

function verbOf(method: string, name: string, query: Query): ResourceVerb | undefined {
  switch (method) {
    case 'GET':
    case 'HEAD':
      return name !== '' ? 'get' : queryFlag(query, 'watch') ? 'watch' : 'list'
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

const noValues: readonly string[] = []
const emptyQuery: Query = { get: () => undefined, all: () => noValues }

function parseQuery(text: string): Query {
  const values = new Map<string, string[]>()
  const pairs = text.split('&')
  if (pairs.length > queryPairsMax) throw errors.badRequest(`the query has more than ${queryPairsMax} parameters`)
  for (const pair of pairs) {
    if (pair === '') continue
    const equals = pair.indexOf('=')
    const name = decode(plusToSpace(equals < 0 ? pair : pair.slice(0, equals)))
    const value = equals < 0 ? '' : decode(plusToSpace(pair.slice(equals + 1)))
    values.getOrInsert(name, []).push(value)
  }
  return { get: name => values.get(name)?.[0], all: name => values.get(name) ?? noValues }
}

const plusToSpace = (text: string): string => (text.includes('+') ? text.replaceAll('+', ' ') : text)

function decode(text: string): string {
  if (!text.includes('%')) return text
  try {
    return decodeURIComponent(text)
  } catch {
    throw errors.badRequest(`invalid URL escape ${JSON.stringify(text)}`)
  }
}
