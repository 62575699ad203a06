// Removes what only works in the application's own cluster, such as another scheduler, a hosted webhook or a fixed
// address.

import { cidrContains } from '../../../../io/sockets/index.js'
import { routedRanges } from '../../../../kubernetes/network/index.js'
import type { Manifest, ManifestObject } from '../../../manifests/index.js'
import { objectName } from '../../diagnosis/index.js'
import { isWebhookConfiguration } from '../../experiment/index.js'
import { objectsOf, podSpecOf, type ScenarioSettings } from '../application.js'
import { provisionerFor } from './storage.js'

/** It changes the objects, and adds a description of each removal to `leftOut`. */
export function withoutOutsideSoftware<M extends Manifest>(
  manifests: readonly M[],
  settings: ScenarioSettings,
  leftOut: string[]
): M[] {
  const services = new Set(objectsOf(manifests, 'Service').map(objectName))
  const runsPrograms = settings.runtime === 'runc'
  const adaptClass = (object: ManifestObject): void => {
    const isManual = object.provisioner === 'kubernetes.io/no-provisioner'
    const isServed =
      settings.host === 'simulator' ||
      /local-path|hostpath|kabuki/.test(object.provisioner) ||
      (runsPrograms && objectsOf(manifests, 'CSIDriver').length > 0)
    if (isManual ? objectsOf(manifests, 'PersistentVolume').length > 0 : isServed) return
    leftOut.push(`the provisioner of ${objectName(object)}`)
    object.provisioner = provisionerFor({ ...settings, host: 'threads' })
  }
  return manifests.filter(({ object }) => {
    const { kind, metadata } = object
    if ((kind === 'StorageClass' && metadata.name === 'standard') || (kind === 'APIService' && !runsPrograms))
      return !leftOut.push(objectName(object))
    if (kind === 'StorageClass') adaptClass(object)
    // A real program or a workload may call a Service by its address.
    const address = String(object.spec?.clusterIP)
    if (kind === 'Service' && /\d/.test(address) && !(runsPrograms && cidrContains(routedRanges.services, address))) {
      for (const field of ['clusterIP', 'clusterIPs']) delete object.spec[field]
      leftOut.push(`the clusterIP of ${objectName(object)}`)
    }
    if (runsPrograms) return true
    if (isWebhookConfiguration({ object }))
      object.webhooks = (object.webhooks ?? []).filter(
        ({ name, clientConfig }: ManifestObject) =>
          services.has(objectName({ kind: 'Service', metadata: clientConfig.service ?? {} })) ||
          !leftOut.push(`the webhook ${name}`)
      )
    const spec = podSpecOf(object)
    for (const field of ['schedulerName', 'readinessGates', 'schedulingGates'])
      if (spec?.[field]?.length > 0 && spec[field] !== 'default-scheduler' && delete spec[field])
        leftOut.push(`the ${field} of ${objectName(object)}`)
    return true
  })
}
