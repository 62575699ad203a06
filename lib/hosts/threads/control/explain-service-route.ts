// Asks the kube-proxy of every node where it sends connections to a Service.

import type { KubeProxyProtocol } from '../../../../actors/catalog.js'
import type { ProxyExplanation } from '../../../kubernetes/proxy/index.js'
import type { Ref } from '../../../runtime/actor/index.js'
import { joinHostPort } from '../../../runtime/std/index.js'
import type { ClusterActors } from '../read-only-cluster-views.js'

const callTimeoutMs = 2_000

export interface ServiceRoute {
  readonly proxies: readonly ProxyExplanation[]
  readonly silent: readonly string[] // The nodes whose kube-proxy did not reply.
  /** Set if the pods are real containers. Their traffic follows rules in the kernel. */
  readonly hasKernelRules?: true
}

export async function explainRoute(
  { runtime, topology }: ClusterActors,
  { target }: { readonly target: string }
): Promise<ServiceRoute> {
  const addresses = topology.machines.flatMap(({ children }) =>
    children.filter(({ actor }) => actor === 'kube-proxy').map(({ address }) => address)
  )
  const replies = await Promise.all(
    addresses.map(async address => {
      const reply = await runtime.call(address as Ref<KubeProxyProtocol>, callTimeoutMs, 'explain', { target })
      return reply.ok ? reply.value : (address.split('/')[0] as string)
    })
  )
  const proxies = replies.filter(reply => typeof reply !== 'string')
  const silent = replies.filter(reply => typeof reply === 'string')
  if (runtime.kernel === undefined) return { proxies, silent }
  const recent = await runtime.kernel.services.recent()
  const nowMs = runtime.clock.nowMs()
  const withKernel = (proxy: ProxyExplanation): ProxyExplanation => {
    const decisions = recent.flatMap(({ client, listener, endpoint, agoMs }) => {
      const rule = proxy.rules.find(
        ({ name }) => name === `${listener.transport} ${joinHostPort(listener.address, listener.port)}`
      )
      if (
        rule === undefined ||
        (runtime.addresses.machineOf(listener.address) ?? runtime.addresses.machineOf(client)) !== proxy.node
      )
        return []
      const to = joinHostPort(endpoint.address, endpoint.port)
      return { atMs: nowMs - agoMs, client, rule: rule.name, service: rule.service, to, why: 'chosen by the kernel' }
    })
    return { ...proxy, decisions: [...proxy.decisions, ...decisions].sort((a, b) => a.atMs - b.atMs) }
  }
  return { proxies: proxies.map(withKernel), silent, hasKernelRules: true }
}
