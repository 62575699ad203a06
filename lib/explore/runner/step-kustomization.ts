// Reads the steps that a kustomization lists. A change that we cannot make as kustomize would is rejected.

import { dirname } from 'node:path'
import { isCustomResource } from '../../kubernetes/object/index.js'
import {
  applyGenerators,
  applyPatches,
  type Customize,
  type KubernetesObject,
  type ManifestFile,
  readManifestFiles
} from '../../testing/index.js'

const listingFields = ['apiVersion', 'kind', 'metadata', 'resources']
const supportedFields = [...listingFields, 'bases', 'namespace', 'configMapGenerator', 'secretGenerator', 'generatorOptions']
/** In other built-in kinds than ConfigMap and Secret, kustomize also merges lists and rewrites selectors and references for these. */
const plainObjectFields = [
  'patches',
  'patchesStrategicMerge',
  'patchesJson6902',
  'namePrefix',
  'nameSuffix',
  'commonLabels',
  'labels',
  'commonAnnotations'
]
const clusterScopedPattern = /^(Namespace|Node|PersistentVolume|CustomResourceDefinition|Cluster\w+|\w+Class|\w+WebhookConfiguration)$/

const fieldsOf = (kustomization: object): string[] => Object.entries(kustomization).flatMap(([name, value]) => (value === null ? [] : name))

export const onlyListsResources = (kustomization: object): boolean => fieldsOf(kustomization).every(name => listingFields.includes(name))

/** With `skip`, a missing or remote resource is not an error. */
export const readKustomizedSteps = (path: string, skip?: (problem: string) => void): readonly ManifestFile[] =>
  readManifestFiles('steps', path, kustomizeSteps, skip)

export const inNamespace = (object: KubernetesObject, namespace: string | undefined): KubernetesObject =>
  !namespace || (!isCustomResource(object) && clusterScopedPattern.test(object.kind))
    ? object
    : { ...object, metadata: { ...object.metadata, namespace } }

const kustomizeSteps: Customize = (listed, kustomization, path) => {
  const reject = (problem: string): never => {
    throw new Error(`${problem}: pass the output of \`kubectl kustomize ${dirname(path)}\``)
  }
  const isPlain = listed.every(({ objects }) =>
    objects.every(item => isCustomResource(item) || ['ConfigMap', 'Secret'].includes(item.kind))
  )
  const unsupported = fieldsOf(kustomization).find(
    name => !supportedFields.includes(name) && !(isPlain && plainObjectFields.includes(name))
  )
  if (unsupported !== undefined) reject(`${path} sets ${unsupported}, which kabuki cannot apply to these steps`)
  const files = applyPatches(applyGenerators(listed, kustomization, path, reject), kustomization, path, () => true, reject)
  return files.map(file => ({ ...file, objects: file.objects.map(object => transformMetadata(object, kustomization)) }))
}

function transformMetadata(object: KubernetesObject, kustomization: KubernetesObject): KubernetesObject {
  const { namespace, namePrefix, nameSuffix, commonLabels, labels, commonAnnotations } = kustomization
  const metadata = { ...object.metadata }
  if (typeof metadata.name === 'string') metadata.name = [namePrefix, metadata.name, nameSuffix].join('')
  for (const { pairs } of [...(labels ?? []), { pairs: commonLabels }]) if (pairs) metadata.labels = { ...metadata.labels, ...pairs }
  if (commonAnnotations) metadata.annotations = { ...metadata.annotations, ...commonAnnotations }
  return inNamespace({ ...object, metadata }, namespace)
}
