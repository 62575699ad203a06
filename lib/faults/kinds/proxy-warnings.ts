// On Kubernetes, the kernel keeps applying the rules of a kube-proxy that has stopped. Here that is true only for real pods.

import type { Aimed } from '../kind.js'
import type { Topology } from '../targets/topology.js'
import { containersOf } from '../warnings.js'

export function proxyWarnings({ hit }: Aimed, { runtimes = [] }: Topology): string[] {
  if (!hit.parts.some(({ name }) => name.endsWith('/kube-proxy'))) return []
  const clients = containersOf(runtimes, { runc: 'hostNetwork pods' })
  return [`${clients} cannot call Services while their kube-proxy is stopped; on Kubernetes, its last rules keep working`]
}
