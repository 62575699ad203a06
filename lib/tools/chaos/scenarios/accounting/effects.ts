// Finds the objects and fields that do nothing, because what they select or name is not in the manifests.

import type { Container } from '../../../../kubernetes/kinds/index.js'
import { type LabelSelector, matchesLabels, selectorOf } from '../../../../kubernetes/object/index.js'
import type { ManifestObject } from '../../../manifests/index.js'
import { objectName, scaleTargetName } from '../../diagnosis/index.js'
import { podLabelsOf, podSpecOf } from '../application.js'
import type { Ledger } from './ledger.js'

/** Returns the end of a sentence that starts with the object's name, or undefined if the object has its effect. */
type Check = (object: ManifestObject, all: readonly ManifestObject[]) => string | undefined

const namespaceOf = ({ metadata }: ManifestObject): string => metadata.namespace ?? 'default'

function selectsPod(
  selector: LabelSelector | undefined,
  object: ManifestObject,
  all: readonly ManifestObject[]
): boolean {
  if (!selector) return false
  return all.some(
    other =>
      podSpecOf(other) &&
      namespaceOf(other) === namespaceOf(object) &&
      matchesLabels(selectorOf(selector), podLabelsOf(other))
  )
}

const checkBudget: Check = (budget, all) =>
  selectsPod(budget.spec?.selector, budget, all) ? undefined : 'selects no pod, so it protects nothing'

const checkPolicy: Check = (policy, all) =>
  selectsPod(policy.spec?.podSelector ?? {}, policy, all)
    ? undefined
    : 'selects no pod, so it neither allows nor denies anything'

const checkAutoscaler: Check = (autoscaler, all) => {
  const name = scaleTargetName(autoscaler)
  const target = all.find(object => objectName(object) === name)
  if (target === undefined) return `scales ${name}, which is not in the manifests`
  if (target.kind === 'DaemonSet') return `cannot scale ${name}`
  const containers: Container[] = podSpecOf(target)?.containers ?? []
  // A LimitRange may add the requests.
  if (podSpecOf(target)?.resources || all.some(({ kind }) => kind === 'LimitRange')) return undefined
  const lacking = utilizedResources(autoscaler).find(resource =>
    containers.some(({ resources }) => (resources?.requests?.[resource] ?? resources?.limits?.[resource]) === undefined)
  )
  return lacking && `cannot compute a utilization, because a container of ${name} requests no ${lacking}`
}

function utilizedResources({ kind, spec }: ManifestObject): string[] {
  if (kind !== 'HorizontalPodAutoscaler') return []
  const metrics: ManifestObject[] = spec.metrics ?? []
  if (metrics.length === 0) return ['cpu']
  return metrics.flatMap(({ resource }) => (resource?.target?.type === 'Utilization' ? resource.name : []))
}

const checkVerticalAutoscaler: Check = (autoscaler, all) => {
  const name = scaleTargetName({ ...autoscaler, spec: { scaleTargetRef: autoscaler.spec?.targetRef } })
  return all.some(object => objectName(object) === name) ? undefined : `resizes ${name}, which is not in the manifests`
}

const checksByKind = new Map([
  ['PodDisruptionBudget', checkBudget],
  ['NetworkPolicy', checkPolicy],
  ['HorizontalPodAutoscaler', checkAutoscaler],
  ['ScaledObject', checkAutoscaler],
  ['VerticalPodAutoscaler', checkVerticalAutoscaler]
])

/** Returns the placement rules of a pod that select no pod. */
function idleFields(object: ManifestObject, all: readonly ManifestObject[]): string[] {
  const { topologySpreadConstraints, affinity } = podSpecOf(object) ?? {}
  const antiAffinity = affinity?.podAntiAffinity
  const preferred: ManifestObject[] = antiAffinity?.preferredDuringSchedulingIgnoredDuringExecution ?? []
  const terms = [
    ...(antiAffinity?.requiredDuringSchedulingIgnoredDuringExecution ?? []),
    ...preferred.map(each => each.podAffinityTerm)
  ]
  const isIdle = ({ labelSelector, namespaces, namespaceSelector }: ManifestObject): boolean =>
    !namespaces && !namespaceSelector && !selectsPod(labelSelector, object, all)
  return [
    ...(topologySpreadConstraints?.some(isIdle) ? ['topologySpreadConstraints'] : []),
    ...(terms.some(isIdle) ? ['podAntiAffinity'] : [])
  ]
}

/** The API server has accepted the built-in ones among the objects. */
export function findObjectsWithoutEffect(objects: readonly ManifestObject[], ledger: Ledger): void {
  for (const object of objects) {
    const name = objectName(object)
    // Other APIs have kinds of the same name, with other fields.
    const isExternal = object.kind === 'NetworkPolicy' && object.apiVersion !== 'networking.k8s.io/v1'
    const problem = isExternal ? undefined : checksByKind.get(object.kind)?.(object, objects)
    if (problem !== undefined) ledger.withoutEffect(name, `${name} ${problem}.`)
    for (const field of idleFields(object, objects))
      ledger.withoutEffect(name, `A selector in the ${field} of ${name} matches no pod.`)
  }
}
