// Defines a route of the kubelet's HTTPS server. To add a route, write its handler and list it in `routes.ts`.

import type { HttpProtocol, HttpRequest } from '../../../io/http/index.js'
import type { Context, Flow, Ref } from '../../../runtime/actor/index.js'
import { percentDecode } from '../../../runtime/std/index.js'
import type { NodeUsage } from '../../client/index.js'
import type { KubeletNodeConfig } from '../node/build-node-status-and-lease.js'
import type { NodeRuntimes } from '../node/runtime-selection.js'
import type { CsiDrivers } from '../plugins/csi/csi-drivers.js'
import type { PodWorkers } from '../pods/workers.js'

/** The kubelet state that routes use to build their responses. */
export interface KubeletRouteDeps {
  readonly ctx: Pick<Context<unknown>, 'nowMs' | 'clusterMs' | 'run' | 'tell' | 'log' | 'self'>
  readonly http: Ref<HttpProtocol>
  readonly workers: PodWorkers
  readonly runtimes: NodeRuntimes
  readonly facts: KubeletNodeConfig
  readonly csiDrivers?: CsiDrivers | undefined
  usage(): Flow<NodeUsage>
}

export interface KubeletRouteRequest {
  readonly request: HttpRequest
  /** The path segments after the route's name. */
  readonly rest: readonly string[]
  readonly query: ReadonlyMap<string, readonly string[]>
}

export interface KubeletResponse {
  readonly status: number
  readonly type?: string // The content type, which defaults to plain text.
  readonly headers?: Readonly<Record<string, string>>
  readonly body: string | Uint8Array
}

export interface KubeletRoute {
  readonly name: string // The path prefix, such as `metrics/cadvisor`.
  readonly methods: readonly string[]
  /** Returns undefined if the route has already sent the response itself. */
  serve(deps: KubeletRouteDeps, request: KubeletRouteRequest): KubeletResponse | Flow<KubeletResponse | undefined>
}

export const errorResponse = (status: number, body: string): KubeletResponse => ({ status, body })

export function queryOf(path: string): ReadonlyMap<string, readonly string[]> {
  const values = new Map<string, string[]>()
  const text = path.split('?', 2)[1] ?? ''
  for (const pair of text.split('&')) {
    const [name = '', ...rest] = pair.split('=')
    const value = decodeUrlComponent(rest.join('='))
    if (name !== '') values.getOrInsert(name, []).push(value)
  }
  return values
}

export const decodeUrlComponent = (text: string): string => percentDecode(text.replaceAll('+', ' ')) ?? text
