// Parses the verb and the resource of an apiserver request from its method and path.

import type { MessageRecord } from '../../../runtime/trace/index.js'

export interface ApiCall {
  /** As one says it: `create`, `bind`. */
  readonly verb: string
  /** `pods`; of what is no resource the path. */
  readonly resource: string
  readonly namespace: string
  /** Empty: of a collection, or not in the path yet. */
  readonly name: string
  /** `status`, `scale`; empty: the object itself. */
  readonly part: string
  readonly isWrite: boolean
}

const verbs: Readonly<Record<string, string>> = { GET: 'read', POST: 'create', PUT: 'update', PATCH: 'patch', DELETE: 'delete' }
const call = /^(GET|POST|PUT|PATCH|DELETE) (\/[^?\s]*)(\?\S*)?(?: by .*)?$/ // Over HTTP it says who asks.
const resource = /^\/(?:api\/[^/]+|apis\/[^/]+\/[^/]+)\/(?:namespaces\/([^/]+)\/)?([^/]+)(?:\/([^/]+))?(?:\/([^/]+))?$/

/** Undefined: that text is no request to the apiserver. */
export function apiCallIn(text: string): ApiCall | undefined {
  const [, method = '', path = '', query = ''] = call.exec(text) ?? []
  const verb = verbs[method]
  if (verb === undefined) return undefined
  const isWrite = method !== 'GET'
  const [, namespace = '', kind, name = '', part = ''] = resource.exec(path) ?? []
  if (kind === undefined) return { verb, resource: path, namespace: '', name: '', part: '', isWrite }
  if (part === 'binding') return { verb: 'bind', resource: kind, namespace, name, part: '', isWrite }
  if (part === 'eviction') return { verb: 'evict', resource: kind, namespace, name, part: '', isWrite }
  if (/[?&]watch=(true|1)/.test(query)) return { verb: 'watch', resource: kind, namespace, name, part, isWrite }
  return { verb: method === 'GET' && name === '' ? 'list' : verb, resource: kind, namespace, name, part, isWrite }
}

/** What a message asks an apiserver for: one of an actor, or one that came by HTTPS. */
export function apiCallOf({ kind, type, text }: MessageRecord): ApiCall | undefined {
  return (kind === 'ask' && type === 'request') || kind === 'open' || type === 'httpRequest' ? apiCallIn(text) : undefined
}

/** `pods/default/web-1`, as the store calls it, as far as the path says. */
export const keyOfCall = ({ resource: kind, namespace, name }: ApiCall): string => [kind, namespace, name].filter(Boolean).join('/')
