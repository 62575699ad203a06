// Sends the main thread's requests to the cluster's own API, as the superuser `system:root`.

import type { ServerProtocol } from '../kubernetes/apiserver/index.js'
import type { Ref } from '../runtime/actor/index.js'
import { escapeForYaml } from '../runtime/std/index.js'
import type { ClusterActors } from './cluster-info.js'

export interface ApiAnswer<T> {
  /** 0: no API server answered, and a write may or may not have happened. */
  readonly status: number
  /** A failure has a `message`. */
  readonly body: Partial<T> & { readonly message?: string }
}

type Method = 'GET' | 'POST' | 'PUT' | 'PATCH' | 'APPLY' | 'DELETE'

const attemptMs = 5_000
const contentTypes: Partial<Record<Method, string>> = {
  PATCH: 'application/strategic-merge-patch+json',
  APPLY: 'application/apply-patch+yaml'
}

/** Tries each API server that runs. A PATCH is a strategic merge, an APPLY a server-side apply. */
export async function askApi<T>({ plan, runtime }: ClusterActors, method: Method, path: string, sent?: object): Promise<ApiAnswer<T>> {
  const contentType = contentTypes[method] ?? 'application/json'
  const request = {
    method: method === 'APPLY' ? 'PATCH' : method,
    path,
    contentType,
    ...(sent && { body: new TextEncoder().encode(escapeForYaml(JSON.stringify(sent))) })
  }
  for (const { actor, address } of plan.machines.flatMap(({ children }) => children)) {
    if (actor !== 'apiserver' || runtime.threadOf(address) === undefined) continue
    const answer = await runtime.call(address as Ref<ServerProtocol>, attemptMs, 'request', request)
    if (answer.ok) return { status: answer.value.status, body: JSON.parse(new TextDecoder().decode(answer.value.body)) }
  }
  return { status: 0, body: { message: 'the API does not respond' } as ApiAnswer<T>['body'] }
}

/** Throws unless it succeeded. What is not found counts as done: the Node of a terminated instance is gone already. */
export function answered<T>({ status, body }: ApiAnswer<T>, otherwise: string): Partial<T> {
  if ((status >= 200 && status < 300) || status === 404) return body
  throw new Error(`${otherwise}: ${body.message}${status === 0 || status >= 500 ? '; run `kabuki status` to see why' : ''}`)
}

/** A time as API objects have it. */
export const secondsText = (ms: number): string => new Date(ms).toISOString().replace(/\.\d+/, '')
