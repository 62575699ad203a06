// Sends a stand-in's API requests as its pod's service account, using the token in
// /var/run/secrets/kubernetes.io/serviceaccount.

import type { Flow } from '../../runtime/actor/index.js'
import { escapeForYaml } from '../../runtime/std/index.js'
import type { ProgramContext, ProgramRequest } from './stand-in-program-interface.js'

const tokenFile = '/var/run/secrets/kubernetes.io/serviceaccount/token'
const timeoutMs = 10_000
const watchMs = 300_000
const decoder = new TextDecoder()
const encoder = new TextEncoder()

export interface InClusterResponse {
  readonly status: number
  readonly body: unknown
}

const bodyBytesMax = 64 << 20

/** Sends a JSON request with any extra `headers`. Returns undefined if there is no response. */
export function* requestApi(
  process: ProgramContext,
  method: string,
  path: string,
  body?: object,
  headers: Readonly<Record<string, string>> = {}
): Flow<InClusterResponse | undefined> {
  const payload = body === undefined ? {} : { body: encoder.encode(escapeForYaml(JSON.stringify(body))) }
  const response = yield* process.fetch({
    ...(yield* apiConnection(process, headers)),
    method,
    path,
    timeoutMs,
    bodyBytesMax,
    ...payload
  })
  return response && { status: response.status, body: JSON.parse(decoder.decode(response.body)) }
}

/**
 * Waits until a collection changes after the given resource version, or for a few minutes. Returns false if the watch
 * fails.
 *
 * It reads only the first byte of the watch, so the caller must list again to see the change.
 */
export function* waitForChange(process: ProgramContext, list: string, resourceVersion: string): Flow<boolean> {
  const path = `${list}?watch=1&resourceVersion=${resourceVersion}&timeoutSeconds=${watchMs / 1000}`
  const connection = yield* apiConnection(process, {})
  const response = yield* process.fetch({
    ...connection,
    method: 'GET',
    path,
    timeoutMs: watchMs + timeoutMs,
    bodyBytesMax: 1
  })
  return response?.status === 200
}

function* apiConnection(
  process: ProgramContext,
  headers: Readonly<Record<string, string>>
): Flow<Pick<ProgramRequest, 'scheme' | 'host' | 'port' | 'headers'>> {
  const token = yield* process.readEntry(tokenFile)
  const { KUBERNETES_SERVICE_HOST: host = '', KUBERNETES_SERVICE_PORT: port = '443' } = process.env
  const allHeaders = {
    'content-type': 'application/json',
    ...(token?.kind === 'file' && { authorization: `Bearer ${decoder.decode(token.bytes)}` }),
    ...headers
  }
  return { scheme: 'https', host, port: Number(port), headers: allHeaders }
}

export const errorMessageOf = (response: InClusterResponse | undefined): string =>
  response === undefined
    ? 'the API does not answer'
    : ((response.body as { readonly message?: string }).message ?? String(response.status))
