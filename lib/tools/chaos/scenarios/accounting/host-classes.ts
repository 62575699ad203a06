// Decides which Service of the manifests a host name means, if any.

import type { Service } from '../../../../kubernetes/kinds/index.js'
import type { ManifestObject } from '../../../manifests/index.js'
import { resembles } from './inputs.js'

/** `service` does not promise that the name resolves. `doubtful` means that only the user can tell. `own` is always there. */
export type HostClass =
  | { readonly is: 'service'; readonly service: Service }
  | { readonly is: 'doubtful'; readonly service: Service; readonly advice: string }
  | { readonly is: 'own' | 'other' }

const ownNames = /^(localhost|kubernetes(\.default.*)?|true|false|none|null|placeholder)$/
const namespaceAdvice = 'If so, pass its namespace with --namespace.'

/** `namespace` is that of the pod that names the host. */
export function classifyHost(host: string, namespace: string, services: readonly Service[]): HostClass {
  if (ownNames.test(host)) return { is: 'own' }
  const short = host.replace(/(\.svc)?(\.cluster\.local)?\.?$/, '')
  const isInCluster = short !== host.replace(/\.$/, '')
  const labels = short.split('.')
  const named = (name: string | undefined): Service[] => services.filter(({ metadata }) => metadata.name === name)
  const find = (name: string | undefined, within = namespace): Service | undefined =>
    named(name).find(({ metadata }) => metadata.namespace === within)
  const [first, second, third] = labels
  const ofPod = find(second, third)
  // A domain such as `grafana.com` looks like the name of a pod, but only a headless Service has those.
  const service = (labels.length <= 2 && find(first, second)) || (labels.length <= 3 && ofPod?.spec.clusterIP === 'None' && ofPod)
  if (service) return { is: 'service', service }
  const [namesake] = labels.length <= 2 ? named(first) : named(second)
  if (labels.length === 1 && namesake !== undefined) {
    const mayShareNamespace = namespace === 'default' || namesake.metadata.namespace === 'default'
    return mayShareNamespace ? { is: 'doubtful', service: namesake, advice: namespaceAdvice } : { is: 'service', service: namesake }
  }
  if (isInCluster && labels.length <= 3 && namesake?.metadata.namespace === 'default')
    return { is: 'doubtful', service: namesake, advice: namespaceAdvice }
  const isLocal = labels.length === 1 || (labels.length === 2 && second === namespace)
  const similar = services.find(
    ({ metadata }) =>
      isLocal &&
      metadata.namespace === namespace &&
      resembles(`service/${first}`, { kind: 'Service', metadata: { name: metadata.name } } as ManifestObject)
  )
  return similar === undefined ? { is: 'other' } : { is: 'doubtful', service: similar, advice: 'If so, correct the name.' }
}
