// Configured: a server that a file in kubeconfig's form names, which this server asks by its flags: where events of the audit log go, and who knows
// whose a token is (apiserver, pkg/util/webhook).
//
// Guarantee: it ends in time, and an answer has at most `answerBytesMax`.

import { ask, type Flow } from '../../../runtime/actor/index.js'
import { type FetchResponse, fetchFault, socketsPort, type Trust } from '../../../runtime/ports/index.js'
import { joinHostPort } from '../../../runtime/std/index.js'
import type { ServerContext } from '../serving.js'
import { answerBytesMax } from './call.js'

export interface ConfiguredServer {
  readonly scheme: 'http' | 'https'
  readonly host: string
  readonly port: number
  readonly path: string
  readonly trust: Trust
  /** Of the field of that name. */
  readonly authorization?: string | undefined
}

export interface ConfiguredRequest {
  readonly method: 'GET' | 'POST'
  /** Else that of the file. */
  readonly path?: string
  /** Sent as JSON. */
  readonly body?: string
  readonly timeoutMs?: number
}

export const configuredTimeoutMs = 30_000
const graceMs = 1000 // The port itself says that time is over.

/** A text says why there is no answer; one with any status is one. */
export function* askConfigured(
  ctx: Pick<ServerContext, 'port'>,
  server: ConfiguredServer,
  { method, path = server.path || '/', body, timeoutMs = configuredTimeoutMs }: ConfiguredRequest
): Flow<FetchResponse | string> {
  const { scheme, host, port, trust, authorization } = server
  const place = { address: host, port, allowsHost: true } as const
  const said = yield* ask(ctx.port(socketsPort), timeoutMs + graceMs, 'fetch', {
    ...place,
    scheme,
    method,
    path,
    headers: {
      host: `${host.includes(':') ? `[${host}]` : host}:${port}`,
      accept: 'application/json, */*',
      'user-agent': 'kube-apiserver',
      ...(body !== undefined && { 'content-type': 'application/json' }),
      ...(authorization !== undefined && { authorization })
    },
    ...(body !== undefined && { body: new TextEncoder().encode(body) }),
    timeoutMs,
    bodyBytesMax: answerBytesMax,
    trust
  })
  if (said.ok) return said.value
  return `${method.charAt(0)}${method.slice(1).toLowerCase()} "${scheme}://${joinHostPort(host, port)}${path}": ${fetchFault(said.error, place)}`
}
