// Service call: one request to a Service from a node, on the way that a pod's request takes. Probes of `kabuki chaos run` are made of them.

import type { SocketsProtocol } from '../../io/sockets/index.js'
import { ask, type Flow, type Ref } from '../../runtime/actor/index.js'
import type { Rule } from './rules.js'

export interface ServiceCall {
  readonly namespace: string
  readonly name: string
  /** Absent: its first TCP port. */
  readonly port?: number | undefined
  readonly path: string
  readonly timeoutMs: number
}

const portGraceMs = 500 // The port itself ends the request at its timeout.

/** Returns the Service's rule for its cluster IP and this port, or why a call would fail. `ruleless` says why it has no rules. */
export function probedRule(rules: readonly Rule[], port: number | undefined, ruleless: string | undefined): Rule | string {
  if (ruleless !== undefined) return `it ${ruleless}`
  const rule = rules.find(({ listener }) => !listener.promised && listener.transport === 'TCP' && listener.port === (port ?? listener.port))
  if (rule === undefined) return port === undefined ? 'it has no TCP port' : `it has no TCP port ${port}`
  return rule.endpointsInside.length === 0 ? 'it has no ready endpoint' : rule
}

/** Why it was not answered; empty if it was. Any status below 500 is an answer, and so is a reply that is not HTTP. */
export function* callService(sockets: Ref<SocketsProtocol>, from: string, { listener }: Rule, call: ServiceCall): Flow<string> {
  const { address, port } = listener
  const { path, timeoutMs } = call
  const headers = { 'user-agent': 'kabuki-probe' }
  const request = { address, port, from, scheme: 'http', method: 'GET', path, headers, timeoutMs, bodyBytesMax: 1 } as const
  const answer = yield* ask(sockets, timeoutMs + portGraceMs, 'fetch', request)
  if (answer.ok) return answer.value.status < 500 ? '' : `it answered with the status ${answer.value.status}`
  const { code } = answer.error
  if (code.startsWith('HPE_')) return ''
  return code === 'ETIMEDOUT' || code === 'timeout' ? `no answer within ${timeoutMs} ms` : `the connection failed (${code})`
}
