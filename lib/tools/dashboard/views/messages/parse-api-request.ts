// Parses the verb and the resource of an apiserver request from its method and path.

import type { MessageRecord } from '../../../../runtime/trace/index.js'

export interface ApiCall {
  /** The verb to display, such as "create" or "bind". */
  readonly verb: string
  /** The resource, such as "pods", or the path of a non-resource request. */
  readonly resource: string
  readonly namespace: string
  /** The object's name. It is empty for requests to a collection, including creates. */
  readonly name: string
  /** The subresource, such as "status" or "scale". It is empty for the object itself. */
  readonly subresource: string
  readonly isWrite: boolean
}

const verbs: Readonly<Record<string, string>> = {
  GET: 'read',
  POST: 'create',
  PUT: 'update',
  PATCH: 'patch',
  DELETE: 'delete'
}
/** The text of an HTTP request ends with the client's name. */
const requestPattern = /^(GET|POST|PUT|PATCH|DELETE) (\/[^?\s]*)(\?\S*)?(?: by .*)?$/
const resourcePathPattern =
  /^\/(?:api\/[^/]+|apis\/[^/]+\/[^/]+)\/(?:namespaces\/([^/]+)\/)?([^/]+)(?:\/([^/]+))?(?:\/([^/]+))?$/

/** Returns undefined if the text does not describe an apiserver request. */
export function parseApiCall(text: string): ApiCall | undefined {
  const [, method = '', path = '', query = ''] = requestPattern.exec(text) ?? []
  const verb = verbs[method]
  if (verb === undefined) return undefined
  const isWrite = method !== 'GET'
  const [, namespace = '', kind, name = '', subresource = ''] = resourcePathPattern.exec(path) ?? []
  if (kind === undefined) return { verb, resource: path, namespace: '', name: '', subresource: '', isWrite }
  if (subresource === 'binding') return { verb: 'bind', resource: kind, namespace, name, subresource: '', isWrite }
  if (subresource === 'eviction') return { verb: 'evict', resource: kind, namespace, name, subresource: '', isWrite }
  if (/[?&]watch=(true|1)/.test(query)) return { verb: 'watch', resource: kind, namespace, name, subresource, isWrite }
  return {
    verb: method === 'GET' && name === '' ? 'list' : verb,
    resource: kind,
    namespace,
    name,
    subresource,
    isWrite
  }
}

/** Returns the API call in a message, whether it came from an actor or over HTTPS. */
export function apiCallOf({ kind, type, text }: MessageRecord): ApiCall | undefined {
  return (kind === 'ask' && type === 'request') || kind === 'open' || type === 'httpRequest'
    ? parseApiCall(text)
    : undefined
}

/** Returns the store key, such as `pods/default/web-1`, or as much of it as the path specifies. */
export const keyOfCall = ({ resource: kind, namespace, name }: ApiCall): string =>
  [kind, namespace, name].filter(Boolean).join('/')

/** Returns the ID that ties an HTTPS request to its `respond`, or undefined if the text was not recorded. */
export const httpRequestIdOf = ({ type, text }: MessageRecord): string | undefined =>
  (type === 'httpRequest' ? / by .+ \((\d+)\)$/ : /^id (\d+),/).exec(text)?.[1]
