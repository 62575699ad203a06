// Builds the claims, classes and volumes that the manifests expect from their cluster.

import { faultyProvisioner } from '../../../../kubernetes/names/index.js'
import type { ManifestObject } from '../../../manifests/index.js'
import { podSpecOf, type ScenarioSettings } from '../application.js'
import type { Placeholders } from './placeholders.js'

const classType = 'storage.k8s.io/v1 StorageClass'

const fileShareName = /azurefile|filestore|cephfs|gluster|(^|[.-])(nfs|efs|smb|cifs|rwx)\d*($|[.-])/
/** The simulator attaches no volume of this provisioner to a node. */
export const fileShareProvisioner = 'file.disk.kabuki.dev'

export const provisionerFor = ({ host, defaultStorageClass }: ScenarioSettings): string =>
  host === 'simulator'
    ? 'disk.kabuki.dev'
    : defaultStorageClass === 'faulty'
      ? faultyProvisioner
      : 'rancher.io/local-path'

/** Returns the objects with a claim that gets a provisioned volume instead of the one that it asks for. */
export function supplyStorage(
  objects: readonly ManifestObject[],
  placeholders: Placeholders,
  settings: ScenarioSettings
): ManifestObject[] {
  const changed = new Set<ManifestObject>()
  // Nothing says what kind of volume a missing claim has. A file share is the kind that causes no finding.
  const accessModes = [settings.host === 'simulator' ? 'ReadWriteMany' : 'ReadWriteOnce']
  const hasVolumes = objects.some(({ kind }) => kind === 'PersistentVolume')
  for (const object of objects) {
    const {
      kind,
      metadata: { namespace }
    } = object
    const volumes: ManifestObject[] = podSpecOf(object)?.volumes ?? []
    const templates: ManifestObject[] = (kind === 'StatefulSet' && object.spec.volumeClaimTemplates) || []
    for (const { persistentVolumeClaim } of volumes.filter(
      ({ name }) => !templates.some(({ metadata }) => metadata.name === name)
    ))
      placeholders.supply('v1 PersistentVolumeClaim', persistentVolumeClaim?.claimName, namespace, {
        spec: { accessModes, resources: { requests: { storage: '1Gi' } } }
      })
    const claims =
      kind === 'PersistentVolumeClaim'
        ? [object]
        : [...templates, ...volumes.flatMap(({ ephemeral }) => ephemeral?.volumeClaimTemplate ?? [])]
    for (const { metadata, spec } of claims) {
      // A volume that an administrator created by hand is provisioned instead.
      const isMissing = spec.volumeName
        ? !objects.some(other => other.kind === 'PersistentVolume' && other.metadata.name === spec.volumeName)
        : !hasVolumes
      const fields = isMissing
        ? ['volumeName', 'selector', ...(spec.storageClassName === '' ? ['storageClassName'] : [])]
        : []
      if (fields.some(field => field in spec)) changed.add(object)
      for (const field of fields) delete spec[field]
      const name = metadata?.annotations?.['volume.beta.kubernetes.io/storage-class'] ?? spec.storageClassName
      const provisioner =
        settings.host === 'simulator' && fileShareName.test(name) ? fileShareProvisioner : provisionerFor(settings)
      placeholders.supply(classType, name, undefined, { provisioner, volumeBindingMode: 'WaitForFirstConsumer' })
    }
  }
  return [...changed]
}
