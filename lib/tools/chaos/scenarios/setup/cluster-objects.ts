// Recognises the objects that a cluster keeps for itself. `kubectl get -o yaml` prints them beside the application's,
// but the scenarios' cluster has its own, and installing the others would replace those.

import type { ManifestObject } from '../../../manifests/index.js'
import type { ScenarioSettings } from '../application.js'

const apiService = 'default/kubernetes'
const dnsService = 'kube-system/kube-dns'

export function isClusterObject(object: ManifestObject, { runtime }: Pick<ScenarioSettings, 'runtime'>): boolean {
  if (object.kind === 'Pod') return object.metadata.annotations?.['kubernetes.io/config.mirror'] !== undefined
  const service = `${object.metadata.namespace ?? 'default'}/${serviceNameOf(object)}`
  // Only a real container can answer lookups in the place of the built-in DNS server.
  return service === apiService || (service === dnsService && runtime !== 'runc')
}

/** Returns the name of the Service that the object is, or whose endpoints it lists. */
function serviceNameOf({ apiVersion, kind, metadata }: ManifestObject): string | undefined {
  if (kind === 'EndpointSlice') return metadata.labels?.['kubernetes.io/service-name']
  return apiVersion === 'v1' && ['Service', 'Endpoints'].includes(kind) ? metadata.name : undefined
}
