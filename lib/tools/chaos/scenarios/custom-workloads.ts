// Turns a custom resource with the usual `selector` and `template`, such as an Argo Rollout, into a Deployment. Its own
// controller does not run, so nothing else would start its pods.

import { isMap } from '../../../kubernetes/object/index.js'
import type { Manifest, ManifestObject } from '../../manifests/index.js'
import { objectName, scaleTargetName } from '../diagnosis/index.js'
import { isCustomResource, objectsOf, type ScenarioSettings } from './application.js'

/** Its value is the kind and the name of the custom resource, such as `Rollout/shop`. */
const originAnnotation = 'kabuki.dev/stands-for'

function isCustomWorkload(object: ManifestObject): boolean {
  const pod = object.spec?.template?.spec
  if (!isCustomResource(object) || !isMap(object.spec?.selector) || !Array.isArray(pod?.containers)) return false
  return (pod.restartPolicy ?? 'Always') === 'Always'
}

/** Names the custom resource that the Deployment stands for. Returns undefined for any other object. */
export function originOf({ metadata }: Pick<ManifestObject, 'metadata'>): string | undefined {
  const origin = metadata.annotations?.[originAnnotation]
  if (typeof origin !== 'string') return undefined
  const [kind = '', name = ''] = origin.split('/')
  return objectName({ kind, metadata: { ...metadata, name } })
}

/** Does not change its input. Autoscalers follow their target. */
export function convertCustomWorkloads(
  manifests: readonly Manifest[],
  runtime: ScenarioSettings['runtime']
): Manifest[] {
  const objects = objectsOf(manifests)
  const names = new Set(objects.filter(object => !isCustomWorkload(object)).map(objectName))
  const definedKinds = objectsOf(manifests, 'CustomResourceDefinition').map(({ spec }) => spec?.names?.kind)
  const deployments = new Map<string, ManifestObject>()
  for (const object of objects.filter(isCustomWorkload)) {
    // A real operator in the manifests runs the pods itself.
    if (runtime === 'runc' && definedKinds.includes(object.kind)) continue
    const isNameTaken = names.has(objectName({ ...object, kind: 'Deployment' }))
    const suffix = isNameTaken ? `-${object.kind.toLowerCase()}` : ''
    const deployment = toDeployment(object, `${object.metadata.name}${suffix}`)
    names.add(objectName(deployment))
    deployments.set(objectName(object), deployment)
  }
  const convert = (object: ManifestObject): ManifestObject => {
    if (isCustomWorkload(object)) return deployments.get(objectName(object)) ?? object
    const target = object.spec?.scaleTargetRef && deployments.get(scaleTargetName(object))
    if (!target) return object
    const scaleTargetRef = { apiVersion: target.apiVersion, kind: target.kind, name: target.metadata.name }
    return { ...object, spec: { ...object.spec, scaleTargetRef } }
  }
  return manifests.map(manifest => ({ ...manifest, object: convert(manifest.object) }))
}

function toDeployment({ kind, metadata, spec }: ManifestObject, name: string): ManifestObject {
  const { replicas, minReadySeconds, selector } = spec
  const isPlainSelector = !('matchLabels' in selector || 'matchExpressions' in selector)
  const strategy = strategyOf(spec.strategy ?? spec.updateStrategy)
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: {
      ...metadata,
      name,
      annotations: { ...metadata.annotations, [originAnnotation]: `${kind}/${metadata.name}` }
    },
    spec: {
      ...(replicas !== undefined && { replicas }),
      ...(minReadySeconds !== undefined && { minReadySeconds }),
      ...(strategy !== undefined && { strategy }),
      selector: isPlainSelector ? { matchLabels: selector } : selector,
      template: withOwnClaims(spec.template, spec.volumeClaimTemplates)
    }
  }
}

/** Most custom strategies have the limits of a rolling update, either at their top or under the name of their type. */
function strategyOf(custom: ManifestObject['spec']): object | undefined {
  if (!isMap(custom)) return undefined
  if (custom.type === 'Recreate') return { type: 'Recreate' }
  const limits = [custom, ...Object.values(custom)]
    .filter(isMap)
    .find(each => 'maxSurge' in each || 'maxUnavailable' in each)
  if (limits === undefined) return undefined
  const entries = Object.entries(limits).filter(([field]) => field === 'maxSurge' || field === 'maxUnavailable')
  return { rollingUpdate: Object.fromEntries(entries) }
}

/** An ephemeral volume is the only way in which a Deployment gives each pod a claim. */
function withOwnClaims(template: ManifestObject, claims: unknown): object {
  if (!Array.isArray(claims)) return template
  const volumes = claims.map(claim => ({
    name: claim?.metadata?.name,
    ephemeral: { volumeClaimTemplate: { spec: claim?.spec } }
  }))
  return { ...template, spec: { ...template.spec, volumes: [template.spec.volumes ?? [], volumes].flat() } }
}
