// A minimal API client for the cluster in $KUBECONFIG, which must be a JSON file. A client library would add a second
// of load time to every plan that `explore` runs.

import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import type { IncomingMessage } from 'node:http'
import { Agent, request } from 'node:https'
import { createInterface } from 'node:readline'
import { text } from 'node:stream/consumers'
import { connect } from 'node:tls'

export interface Metadata {
  readonly name: string
  readonly namespace: string
  readonly uid: string
  readonly resourceVersion: string
  readonly generation?: number
  readonly deletionTimestamp?: string
  readonly finalizers?: readonly string[]
  readonly labels?: Readonly<Record<string, string>>
  readonly annotations?: Readonly<Record<string, string>>
  readonly ownerReferences?: readonly { readonly name: string; readonly uid: string }[]
}

export interface StoredObject<Spec = unknown> {
  readonly metadata: Metadata
  readonly spec: Spec
  readonly status?: Readonly<Record<string, unknown>>
  readonly data?: Readonly<Record<string, string>>
}

export interface List {
  readonly metadata: { readonly resourceVersion: string }
  readonly items: readonly StoredObject[]
}

const prefixes = {
  configmaps: '/api/v1',
  persistentvolumeclaims: '/api/v1',
  pods: '/api/v1',
  secrets: '/api/v1',
  statefulsets: '/apis/apps/v1',
  leases: '/apis/coordination.k8s.io/v1',
  databases: '/apis/example.com/v1'
}
export type Resource = keyof typeof prefixes

export const pathOf = (resource: Resource, namespace?: string, name?: string): string =>
  [prefixes[resource], namespace && `namespaces/${namespace}`, resource, name].filter(Boolean).join('/')

export class ApiError extends Error {
  readonly code: number
  constructor({ code, message }: { code: number; message: string }) {
    super(`${code} ${message}`)
    this.code = code
  }
}

/** A `catch` handler that ignores 404 errors. */
export function ignoreNotFound(error: unknown): undefined {
  if (!(error instanceof ApiError && error.code === 404)) throw error
}

/** Reads the pod's service account. With `--in-cluster`, these are the only credentials used. */
function inClusterConfig() {
  const read = (name: string): Buffer => readFileSync(`/var/run/secrets/kubernetes.io/serviceaccount/${name}`)
  const server = `https://${process.env.KUBERNETES_SERVICE_HOST}:${process.env.KUBERNETES_SERVICE_PORT}`
  const cluster = { server, 'certificate-authority-data': read('ca.crt').toString('base64') }
  return { clusters: [{ cluster }], users: [{ user: { token: read('token').toString() } }] }
}

const { clusters, users } = process.argv.includes('--in-cluster')
  ? inClusterConfig()
  : JSON.parse(readFileSync(process.env.KUBECONFIG ?? '', 'utf8'))
const [{ cluster }] = clusters
const [{ user }] = users
const pem = (data?: string): Buffer | undefined => (data === undefined ? undefined : Buffer.from(data, 'base64'))
const agent = new Agent({
  keepAlive: true,
  ca: pem(cluster['certificate-authority-data']),
  cert: pem(user['client-certificate-data']),
  key: pem(user['client-key-data'])
})
const credentials = user.token ? { authorization: `Bearer ${user.token}` } : {}

async function send(method: string, path: string, body?: object, type = 'application/json'): Promise<IncomingMessage> {
  const content = body === undefined ? '' : JSON.stringify(body)
  const headers = {
    'content-type': type,
    'content-length': Buffer.byteLength(content),
    ...credentials
  }
  const response = await new Promise<IncomingMessage>((resolve, reject) =>
    request(cluster.server + path, { method, agent, headers }, resolve)
      .on('error', reject)
      .end(content)
  )
  if ((response.statusCode ?? 0) >= 300) throw new ApiError(JSON.parse(await text(response)))
  return response
}

export async function requestJson<T = StoredObject>(
  method: string,
  path: string,
  body?: object,
  type?: string
): Promise<T> {
  return JSON.parse(await text(await send(method, path, body, type)))
}

/**
 * Yields watch events until the server ends the watch or `signal` aborts. Throws if the connection breaks or the
 * resource version has expired.
 */
export async function* watch(
  resource: Resource,
  version: string,
  signal?: AbortSignal
): AsyncGenerator<{ type: string; object: StoredObject }> {
  const response = await send('GET', `${pathOf(resource)}?watch=true&resourceVersion=${version}`)
  try {
    for await (const line of createInterface({ input: response, signal })) {
      const event = JSON.parse(line)
      if (event.type === 'ERROR') throw new ApiError(event.object)
      yield event
    }
  } finally {
    response.destroy()
  }
}

/** Starts a command in a pod, on a connection of its own, and discards its result. */
export async function exec(namespace: string, pod: string, command: string): Promise<void> {
  const { host, hostname, port } = new URL(cluster.server)
  const headers = {
    ...{ ...credentials, host, connection: 'Upgrade', upgrade: 'websocket' },
    'sec-websocket-version': 13,
    'sec-websocket-key': Buffer.alloc(16).toString('base64'),
    'sec-websocket-protocol': 'v4.channel.k8s.io'
  }
  const lines = Object.entries(headers).map(([name, value]) => `${name}: ${value}\r\n`)
  const socket = connect(Number(port), hostname, agent.options)
  socket.write(
    `GET ${pathOf('pods', namespace, pod)}/exec?stdout=true&command=${command} HTTP/1.1\r\n${lines.join('')}\r\n`
  )
  const [response] = await once(socket, 'data').finally(() => socket.destroy())
  if (!String(response).startsWith('HTTP/1.1 101')) throw new Error(`exec failed: ${response}`)
}
