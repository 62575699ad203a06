// Explains a Service that has no pod behind it. That is a mistake, unless something that did not run could supply its
// pods.

import type { Service } from '../../../../kubernetes/kinds/index.js'
import { getOwn } from '../../../../runtime/std/index.js'
import type { ManifestObject } from '../../../manifests/index.js'
import { hasOwnEndpoints, isSelectedBy, objectName, serviceName } from '../../diagnosis/index.js'
import { isCustomResource, isJob, isWorkload, podLabelsOf, podSpecOf } from '../application.js'
import { mayRunPods } from './account.js'
import type { Ledger } from './ledger.js'

/** `objects` are all objects of the manifests, including those that did not run. */
export function explainEmptyService(service: Service, objects: readonly ManifestObject[], ledger: Ledger): void {
  const name = serviceName(service)
  const neighbours = objects.filter(
    ({ metadata }) => (metadata.namespace ?? 'default') === (service.metadata.namespace ?? 'default')
  )
  if (service.spec.type === 'ExternalName') return explainExternalName(service, ledger)
  if (hasOwnEndpoints(service)) return explainMissingSelector(service, neighbours, ledger)
  const owner = neighbours.find(object => podSpecOf(object) && selectsPodsOf(service, object))
  if (owner !== undefined && isJob(owner))
    return ledger.untested(name, `${name} selects the pods of ${objectName(owner)}, which end by themselves.`)
  if (owner !== undefined) return ledger.untestedWith(name, objectName(owner))
  const selector = Object.entries(service.spec.selector ?? {})
  const labels = selector.map(pair => pair.join('=')).join(',')
  const supplier = findSupplier(service, objects, neighbours)
  if (supplier !== undefined)
    return ledger.untested(name, `No pod had the labels that ${name} selects (${labels}), but ${supplier}.`)
  ledger.broken(name, {
    cause: 'dead-service',
    text: `${name} selects no pod, so every call to it fails. Correct its selector, or pass the manifests of its pods.`,
    evidence: [`no pod of its namespace has the labels ${labels}`]
  })
}

/** A StatefulSet labels each pod with its name and its index. */
function selectsPodsOf(service: Service, object: ManifestObject): boolean {
  const { name, namespace } = object.metadata
  const count = object.kind === 'StatefulSet' ? (object.spec.replicas ?? 1) : 0
  const ownLabels = Array.from({ length: count }, (_, index) => ({
    'statefulset.kubernetes.io/pod-name': `${name}-${index}`,
    'apps.kubernetes.io/pod-index': `${index}`
  }))
  return [{}, ...ownLabels].some(labels => isSelectedBy(service, namespace, { ...podLabelsOf(object), ...labels }))
}

function explainExternalName(service: Service, ledger: Ledger): void {
  const name = serviceName(service)
  const { externalName = '' } = service.spec
  if (!/^[\d.]+$/.test(externalName))
    return ledger.untested(name, `${name} is an alias of ${externalName}, which kabuki does not call.`)
  const text = `The externalName of ${name} is an IP address, which DNS takes for a name. Use an EndpointSlice instead.`
  ledger.broken(name, { cause: 'dead-service', text, evidence: [`externalName is ${externalName}`] })
}

function explainMissingSelector(service: Service, neighbours: readonly ManifestObject[], ledger: Ledger): void {
  const name = serviceName(service)
  const hasEndpoints = neighbours.some(
    object =>
      (object.kind === 'Endpoints' && object.metadata.name === service.metadata.name) ||
      (object.kind === 'EndpointSlice' &&
        object.metadata.labels?.['kubernetes.io/service-name'] === service.metadata.name)
  )
  if (hasEndpoints)
    return ledger.untested(name, `${name} leads to addresses outside the manifests, which kabuki does not call.`)
  ledger.untested(
    name,
    `${name} has no selector, and nothing wrote its endpoints. Add a selector, or pass what writes them.`
  )
}

/** Says what else could create or label the pods of the Service. */
function findSupplier(
  service: Service,
  objects: readonly ManifestObject[],
  neighbours: readonly ManifestObject[]
): string | undefined {
  const selector = Object.entries(service.spec.selector ?? {})
  const resource = neighbours.find(object => isCustomResource(object) && mayRunPods(object))
  if (resource !== undefined) return `the operator of ${objectName(resource)} may create them`
  // A program adds labels such as its role. It does not correct those of its template.
  const lacksOnlyAddedLabels = neighbours.filter(isWorkload).some(workload => {
    const written = selector.filter(([key]) => getOwn(podLabelsOf(workload), key) !== undefined)
    return written.length > 0 && written.every(([key, value]) => getOwn(podLabelsOf(workload), key) === value)
  })
  if (lacksOnlyAddedLabels && isAllowed(objects, /update|patch/, /^pods$/))
    return 'a program may add them: add --runtime runc'
  if (isAllowed(objects, /create/, /^(pods|deployments|statefulsets|daemonsets)$/))
    return 'a program may create such pods'
  return undefined
}

/** Whether a role of the manifests allows one of these verbs on one of these resources. */
function isAllowed(objects: readonly ManifestObject[], verb: RegExp, resource: RegExp): boolean {
  const includes = (list: readonly string[] | undefined, pattern: RegExp): boolean =>
    list?.some(item => item === '*' || pattern.test(item)) === true
  return objects
    .filter(({ kind }) => kind === 'Role' || kind === 'ClusterRole')
    .flatMap(({ rules }) => rules ?? [])
    .some(({ verbs, resources }) => includes(verbs, verb) && includes(resources, resource))
}
