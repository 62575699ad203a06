// Sends the main thread's requests to the cluster's own API, as the superuser `system:root`.

import type { ServerProtocol } from '../../kubernetes/apiserver/index.js'
import type { Ref } from '../../runtime/actor/index.js'
import { errorWithCode, escapeForYaml, noResponseCode } from '../../runtime/std/index.js'
import type { ClusterActors } from './read-only-cluster-views.js'

export interface ApiCallResponse<T> {
  /** The HTTP status. It is 0 if no API server responded, in which case a write may or may not have happened. */
  readonly status: number
  /** The response body, which has a `message` if the request failed. */
  readonly body: Partial<T> & { readonly message?: string }
}

type Method = 'GET' | 'POST' | 'PUT' | 'PATCH' | 'APPLY' | 'DELETE'

const attemptTimeoutMs = 5_000
const contentTypes: Partial<Record<Method, string>> = {
  PATCH: 'application/strategic-merge-patch+json',
  APPLY: 'application/apply-patch+yaml'
}

/**
 * Tries the running API servers in turn until one responds. PATCH sends a strategic merge patch, and APPLY does a
 * server-side apply.
 */
export async function callApi<T>(
  { topology, runtime }: ClusterActors,
  method: Method,
  path: string,
  payload?: object
): Promise<ApiCallResponse<T>> {
  const contentType = contentTypes[method] ?? 'application/json'
  const request = {
    method: method === 'APPLY' ? 'PATCH' : method,
    path,
    contentType,
    ...(payload && { body: new TextEncoder().encode(escapeForYaml(JSON.stringify(payload))) })
  }
  for (const { actor, address } of topology.machines.flatMap(({ children }) => children)) {
    if (actor !== 'apiserver' || runtime.threadOf(address) === undefined) continue
    const reply = await runtime.call(address as Ref<ServerProtocol>, attemptTimeoutMs, 'request', request)
    if (reply.ok) return { status: reply.value.status, body: JSON.parse(new TextDecoder().decode(reply.value.body)) }
  }
  return { status: 0, body: { message: 'the API does not respond' } as ApiCallResponse<T>['body'] }
}

/**
 * Returns the body, or throws if the request failed. A 404 counts as success, because the Node of a terminated instance
 * is already gone.
 */
export function requireSuccess<T>({ status, body }: ApiCallResponse<T>, errorPrefix: string): Partial<T> {
  if ((status >= 200 && status < 300) || status === 404) return body
  const advice = status === 0 || status >= 500 ? '; run `kabuki status` to see why' : ''
  throw errorWithCode(
    `${errorPrefix}: ${body.message}${advice}`,
    status === 0 || status === 504 ? noResponseCode : undefined
  )
}

/** Formats a time as in API objects, which use RFC 3339 with whole seconds. */
export const formatApiTime = (ms: number): string => new Date(ms).toISOString().replace(/\.\d+/, '')
