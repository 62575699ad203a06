// On Kubernetes, the kernel keeps applying the rules of a kube-proxy that has stopped. Here that is true only for real pods.

import type { ResolvedFault } from '../fault-kind-definition.js'
import { describeRuntimes } from '../fault-limitation-warnings.js'
import type { FaultTopology } from '../targets/topology.js'

export function proxyWarnings({ hit }: ResolvedFault, { runtimes = [] }: FaultTopology): string[] {
  if (!hit.parts.some(({ name }) => name.endsWith('/kube-proxy'))) return []
  const clients = describeRuntimes(runtimes, { runc: 'hostNetwork pods' })
  return [`${clients} cannot call Services while their kube-proxy is stopped; on Kubernetes, its last rules keep working`]
}
