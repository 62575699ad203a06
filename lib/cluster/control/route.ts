// Asks the kube-proxy of every node where it sends connections to a Service.

import type { KubeProxyProtocol } from '../../../actors/roster.js'
import type { Explanation } from '../../kubernetes/proxy/index.js'
import type { Ref } from '../../runtime/actor/index.js'
import type { ClusterActors } from '../cluster-info.js'

const askMs = 2_000

export interface Route {
  readonly proxies: readonly Explanation[]
  readonly silent: readonly string[] // Nodes whose kube-proxy did not answer.
}

export async function explainRoute({ runtime, plan }: ClusterActors, { target }: { readonly target: string }): Promise<Route> {
  const addresses = plan.machines.flatMap(({ children }) =>
    children.filter(({ actor }) => actor === 'kube-proxy').map(({ address }) => address)
  )
  const answers = await Promise.all(
    addresses.map(async address => {
      const answer = await runtime.call(address as Ref<KubeProxyProtocol>, askMs, 'explain', { target })
      return answer.ok ? answer.value : (address.split('/')[0] as string)
    })
  )
  return {
    proxies: answers.filter(answer => typeof answer !== 'string'),
    silent: answers.filter(answer => typeof answer === 'string')
  }
}
