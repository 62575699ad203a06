// Route: one path of a kubelet's HTTPS server, and what answers there. A new one is a file and a line in `routes.ts`.

import type { HttpProtocol, HttpRequest } from '../../../io/http/index.js'
import type { Context, Flow, Ref } from '../../../runtime/actor/index.js'
import { percentDecoded } from '../../../runtime/std/index.js'
import type { NodeUsage } from '../../client/index.js'
import type { Runtimes } from '../node/runtimes.js'
import type { NodeFacts } from '../node/status.js'
import type { CsiDrivers } from '../plugins/csi/csi-drivers.js'
import type { PodWorkers } from '../pods/workers.js'

/** What an answer is made of. */
export interface KubeletSurroundings {
  readonly ctx: Pick<Context<unknown>, 'nowMs' | 'clusterMs' | 'run' | 'tell' | 'log' | 'self'>
  readonly http: Ref<HttpProtocol>
  readonly workers: PodWorkers
  readonly runtimes: Runtimes
  readonly facts: NodeFacts
  readonly csiDrivers?: CsiDrivers | undefined
  usage(): Flow<NodeUsage>
}

export interface Asked {
  readonly request: HttpRequest
  /** What follows the route's own name in the path. */
  readonly rest: readonly string[]
  readonly query: ReadonlyMap<string, readonly string[]>
}

export interface KubeletAnswer {
  readonly status: number
  readonly type?: string // Default: text.
  readonly headers?: Readonly<Record<string, string>>
  readonly body: string | Uint8Array
}

export interface Route {
  readonly name: string // `metrics/cadvisor`
  readonly methods: readonly string[]
  /** Undefined: it has answered by itself. */
  serve(surroundings: KubeletSurroundings, asked: Asked): KubeletAnswer | Flow<KubeletAnswer | undefined>
}

export const refused = (status: number, body: string): KubeletAnswer => ({ status, body })

export function queryOf(path: string): ReadonlyMap<string, readonly string[]> {
  const values = new Map<string, string[]>()
  const text = path.split('?', 2)[1] ?? ''
  for (const pair of text.split('&')) {
    const [name = '', ...rest] = pair.split('=')
    const value = decoded(rest.join('='))
    if (name !== '') values.set(name, [...(values.get(name) ?? []), value])
  }
  return values
}

export const decoded = (text: string): string => percentDecoded(text.replaceAll('+', ' ')) ?? text
