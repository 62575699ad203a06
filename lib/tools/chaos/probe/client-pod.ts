// Chooses the pod from which a probe calls, and the names that its resolver would look up.

import { namesToTry, readResolvConf } from '../../../io/dns/index.js'
import { isClusterFirst, resolvConf } from '../../../kubernetes/container-environment/index.js'
import type { Pod } from '../../../kubernetes/kinds/index.js'
import { matchesGlob } from '../../../runtime/std/index.js'
import type { Probe } from './availability-probe.js'

/**
 * Returns the first matching running pod in name order, or an error message if there is none. Unready pods, terminating
 * pods and pods on `avoidedNodes` are chosen last.
 */
export function chooseClientPod(
  { namespace, name, node }: Pick<Probe, 'namespace' | 'name' | 'node'>,
  pods: readonly Pod[],
  avoidedNodes: readonly string[] = []
): Pod | string {
  const rankOf = ({ metadata, spec, status }: Pod): string => {
    const isReady = status?.conditions?.some(condition => condition.type === 'Ready' && condition.status === 'True')
    const drawbacks = [avoidedNodes.includes(spec.nodeName ?? ''), metadata.deletionTimestamp !== undefined, !isReady]
    return drawbacks.map(Number).join('') + metadata.name
  }
  const [pod] = pods
    .filter(({ metadata }) => metadata.namespace === namespace && matchesGlob(name, metadata.name ?? ''))
    .filter(({ spec, status }) => status?.phase === 'Running' && spec.nodeName === (node ?? spec.nodeName))
    .sort((a, b) => (rankOf(a) < rankOf(b) ? -1 : 1))
  return pod ?? `no such pod is running${node === undefined ? '' : ` on ${node}`}`
}

/** Returns the names to ask the cluster's DNS for, in order. There are none if the pod uses another server. */
export function namesToLookUp(pod: Pod, host: string, clusterDns: string): readonly string[] {
  const config = readResolvConf(resolvConf(pod, clusterDns))
  const asksCluster = isClusterFirst(pod.spec) || pod.spec.dnsConfig?.nameservers?.includes(clusterDns) === true
  return asksCluster ? namesToTry(host, config) : []
}
