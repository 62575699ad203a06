// Calls a Service once, as a simple client in a pod does: it looks up the name, connects to one address, and does not retry.

import { StubResolver } from '../../io/dns/index.js'
import type { SocketsProtocol } from '../../io/sockets/index.js'
import { clusterDomain } from '../../kubernetes/kinds/index.js'
import { ask, type Failure, type Flow, type Ref } from '../../runtime/actor/index.js'
import type { Random } from '../../runtime/std/index.js'
import { failure, notHttp, type Probe, type ProbeAnswer, probeTimeoutMs, timedOut } from './probe.js'
import { noEndpoint, noService, readyAddresses, type ServiceView } from './service.js'

export type ClientSockets = Ref<Pick<SocketsProtocol, 'dial' | 'fetch' | 'exchange'>>

interface Client {
  readonly sockets: ClientSockets
  readonly address: string
  readonly nameServer: string
  readonly random: Random
  onResolved(): void
}

const portGraceMs = 500 // Extra time to wait for the sockets port, which enforces the request's timeout itself.
const bodyBytesMax = 64 << 10

export function* callService(client: Client, probe: Probe, port: number, view: ServiceView): Flow<ProbeAnswer> {
  const { sockets, address: from } = client
  const { path, timeoutMs = probeTimeoutMs } = probe
  const name = `${probe.name}.${probe.namespace}.svc.${clusterDomain}`
  const explained = (why: string): ProbeAnswer =>
    failure(view.service === undefined ? noService : readyAddresses(view).length === 0 ? noEndpoint : why)
  const broken = ({ code }: Failure): ProbeAnswer =>
    code === 'ETIMEDOUT' || code === 'timeout' ? timedOut(timeoutMs) : explained(`the connection failed (${code})`)
  const type = view.service?.spec.ipFamilies?.[0] === 'IPv6' ? 'AAAA' : 'A'
  const found = yield* new StubResolver(sockets, from, [client.nameServer]).lookup({ name, type })
  if (found === undefined) return { ...timedOut(timeoutMs), why: 'DNS does not respond' }
  const addresses = found.records.flatMap(record => ('address' in record ? [record.address] : []))
  const address = addresses[Math.floor(client.random() * addresses.length)]
  if (address === undefined) return explained(`DNS has no address for it (${found.status})`)
  client.onResolved()
  const to = { address, port, from, timeoutMs }
  if (probe.protocol === 'tcp') {
    const dialled = yield* ask(sockets, timeoutMs + portGraceMs, 'dial', to)
    return dialled.ok ? { isAnswered: true, why: '' } : broken(dialled.error)
  }
  const headers = { host: port === 80 ? name : `${name}:${port}`, 'user-agent': 'kabuki-probe' }
  const request = {
    ...to,
    scheme: 'http',
    method: 'GET',
    path,
    headers,
    bodyBytesMax: probe.body === undefined ? 1 : bodyBytesMax
  } as const
  const response = yield* ask(sockets, timeoutMs + portGraceMs, 'fetch', request)
  if (response.ok) return judgeResponse(probe, response.value.status, new TextDecoder().decode(response.value.body))
  if (response.error.code === 'ECONNRESET' && probe.baseline === undefined)
    return explained('the server closed the connection: if it does not speak HTTP, set `protocol: tcp`')
  return response.error.code.startsWith('HPE_') ? judgeResponse(probe, notHttp, '') : broken(response.error)
}

function judgeResponse({ statuses, baseline, body }: Probe, status: number, text: string): ProbeAnswer {
  const isUsual = baseline === undefined ? status < 500 : status === baseline || (status >= 200 && status < 300)
  if (!(statuses?.includes(status) ?? isUsual))
    return failure(status === notHttp ? 'its reply is not HTTP' : `it answered with the status ${status}`)
  if (body !== undefined && !text.includes(body)) return failure(`its body does not contain ${JSON.stringify(body)}`)
  const warning = `the status ${status} counts as a success, because the first call got it too: add a path to the probe, or set \`status\``
  return { isAnswered: true, why: '', status, warnings: statuses === undefined && status >= 400 ? [warning] : [] }
}
