// Records where a kube-proxy sent its most recent connections, and why.

import type { SocketAddress } from '../../io/sockets/index.js'
import { joinHostPort } from '../../runtime/std/index.js'
import type { Choice, ProxyMode } from './balancer.js'
import type { Rule } from './rules.js'

const decisionsMax = 256 // The number of decisions that each kube-proxy keeps. The oldest are dropped.

export interface Decision {
  readonly atMs: number // This is in cluster time.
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
  /** The requested Services that have no rules, each with the reason. */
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

/**
 * Returns a predicate for the rules that match a target. The target is `web`, `web.shop`, `shop/web` or a listener's
 * address, optionally followed by a port such as `:80`.
 */
export function wantedBy(target: string): (rule: Pick<Rule, 'name' | 'service'>) => boolean {
  const isSix = target.split(':').length > 2 // An IPv6 target has the form `fd00::1` or `[fd00::1]:80`.
  const [, where = '', port] = (isSix ? /^\[?([^\]]*)(?:\]:(\d+)|\])?$/ : /^(.*?)(?::(\d+))?$/).exec(target) ?? []
  const [name, namespace = 'default'] = where.includes('/') ? where.split('/').reverse() : where.split('.')
  const isAddress = isSix || /^[\d.]+$/.test(where)
  return rule => {
    const [, address = '', number = ''] = /^\S+ \[?(.*?)\]?:(\d+)$/.exec(rule.name) ?? []
    return (isAddress ? address === where : rule.service === `${namespace}/${name}`) && (port === undefined || number === port)
  }
}
