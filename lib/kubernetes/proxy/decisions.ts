// Decisions: where a kube-proxy has sent its latest connections, and why.

import type { SocketAddress } from '../../io/sockets/index.js'
import { joinHostPort } from '../../runtime/std/index.js'
import type { Choice, ProxyMode } from './balancer.js'
import type { Rule } from './rules.js'

const decisionsMax = 256 // Per kube-proxy. The oldest are dropped.

export interface Decision {
  readonly atMs: number // The cluster's clock.
  readonly client: string
  readonly rule: string
  readonly service: string
  readonly to: string // The endpoint that is tried first.
  readonly why: string
}

export interface Explanation {
  readonly node: string
  readonly mode: ProxyMode
  readonly rules: readonly { readonly name: string; readonly service: string; readonly endpoints: readonly SocketAddress[] }[]
  readonly decisions: readonly Decision[]
  /** Services that are meant, and why they have no rules. */
  readonly others: readonly { readonly service: string; readonly why: string }[]
}

export class Decisions {
  readonly #latest: Decision[] = []

  note(atMs: number, client: string, rule: Rule, { endpoints, why, isFewest }: Choice): void {
    const [endpoint] = endpoints
    const to =
      endpoint === undefined ? 'nobody' : isFewest === true ? 'one of its endpoints' : joinHostPort(endpoint.address, endpoint.port)
    this.#latest.push({ atMs, client, rule: rule.name, service: rule.service, to, why })
    if (this.#latest.length > decisionsMax) this.#latest.shift()
  }

  of(isWanted: (decision: Decision) => boolean): readonly Decision[] {
    return this.#latest.filter(isWanted)
  }
}

/** `web`, `web.shop`, `shop/web`, with `:80` or not, or the address and port of a listener. */
export function wantedBy(target: string): (rule: Pick<Rule, 'name' | 'service'>) => boolean {
  const isSix = target.split(':').length > 2 // `fd00::1`, `[fd00::1]:80`.
  const [, where = '', port] = (isSix ? /^\[?([^\]]*)(?:\]:(\d+)|\])?$/ : /^(.*?)(?::(\d+))?$/).exec(target) ?? []
  const [name, namespace = 'default'] = where.includes('/') ? where.split('/').reverse() : where.split('.')
  const isAddress = isSix || /^[\d.]+$/.test(where)
  return rule => {
    const [, address = '', number = ''] = /^\S+ \[?(.*?)\]?:(\d+)$/.exec(rule.name) ?? []
    return (isAddress ? address === where : rule.service === `${namespace}/${name}`) && (port === undefined || number === port)
  }
}
