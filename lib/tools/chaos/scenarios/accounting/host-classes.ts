// Decides which Service of the manifests a host name means, if any.

import type { Service } from '../../../../kubernetes/kinds/index.js'

/** Whether the host is the pod itself or the API server, or a word that only stands where a host could. */
export const isBuiltInHost = (host: string): boolean =>
  /^(localhost|127\.0\.0\.1|kubernetes(\.default.*)?|true|false|none|null|placeholder)$/.test(host)

/** `namespace` is that of the pod that names the host. A result does not promise that the name resolves. */
export function findNamedService(host: string, namespace: string, services: readonly Service[]): Service | undefined {
  const labels = host.replace(/(\.svc)?(\.cluster\.local)?\.?$/, '').split('.')
  const find = (name: string | undefined, within = namespace): Service | undefined =>
    services.find(({ metadata }) => metadata.name === name && metadata.namespace === within)
  const [first, second, third] = labels
  const service = find(first, second)
  if (labels.length <= 2 && service !== undefined) return service
  // A domain such as `grafana.com` looks like the name of a pod, but only a headless Service has those.
  const ofPod = find(second, third)
  if (labels.length <= 3 && ofPod?.spec.clusterIP === 'None') return ofPod
  // An object in `default` may only lack its namespace, and then shares that of the other one.
  if (labels.length > 1 || namespace === 'default') return undefined
  return services.find(({ metadata }) => metadata.name === first && metadata.namespace !== 'default')
}
