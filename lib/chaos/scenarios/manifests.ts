// Prepares manifests for an empty cluster, so that they end up as they would after `helm install --create-namespace`.

import type { HorizontalPodAutoscaler, Service } from '../../kubernetes/kinds/index.js'
import { type ApiObject, cloneJson } from '../../kubernetes/object/index.js'
import { isSelectedBy } from '../diagnosis/index.js'
import { containersOf, isWorkload, replicasOf, templateOf, type Workload } from './application.js'

const builtInNamespace = /^(default|kube-(system|public|node-lease))$/

export function prepareManifests(objects: readonly ApiObject[], isSimulated: (image: string) => boolean): ApiObject[] {
  const installed = objects.filter(isInstalled).map(object => cloneJson(object))
  const ofKind = <T>(kind: string): T[] => installed.filter(object => object.kind === kind) as T[]
  // Charts often render `namespace:` without a value.
  for (const { metadata } of installed) if (!metadata.namespace) Reflect.deleteProperty(metadata, 'namespace')
  for (const workload of installed.filter(isWorkload)) {
    scaleToMinimum(workload, ofKind('HorizontalPodAutoscaler'))
    declareTargetPorts(workload, ofKind('Service'), isSimulated)
  }
  const declared = new Set(ofKind<ApiObject>('Namespace').map(({ metadata }) => metadata.name))
  const namespaces = [...new Set(installed.flatMap(({ metadata }) => metadata.namespace ?? []))]
    .filter(name => !declared.has(name) && !builtInNamespace.test(name))
    .map(name => ({ apiVersion: 'v1', kind: 'Namespace', metadata: { name } }))
  return [...namespaces, ...installed].sort((a, b) => installRank(a) - installRank(b))
}

/** `helm template` also prints a chart's tests, and its hooks for upgrades and deletion. */
const isInstalled = ({ metadata }: ApiObject): boolean => String(metadata.annotations?.['helm.sh/hook'] ?? 'install').includes('install')

/** Pods come after what they refer to. Webhooks come last, because they reject requests until their pods run. */
function installRank(object: ApiObject): number {
  if (object.kind === 'Namespace' || object.kind === 'CustomResourceDefinition') return 0
  if (isWorkload(object) || object.kind === 'Job') return 2
  return object.kind.endsWith('WebhookConfiguration') ? 3 : 1
}

/** An autoscaler would do this only after the first fault had met a single replica. */
function scaleToMinimum(workload: Workload, autoscalers: readonly HorizontalPodAutoscaler[]): void {
  for (const { metadata, spec } of autoscalers) {
    const isTarget =
      spec?.scaleTargetRef?.kind === workload.kind &&
      spec.scaleTargetRef.name === workload.metadata.name &&
      (metadata.namespace ?? 'default') === (workload.metadata.namespace ?? 'default')
    if (isTarget && replicasOf(workload) > 0 && replicasOf(workload) < (spec.minReplicas ?? 1))
      Object.assign(workload, { spec: { ...workload.spec, replicas: spec.minReplicas } })
  }
}

/** A simulated container listens only on the ports that it declares, but Kubernetes does not require the declaration. */
function declareTargetPorts(workload: Workload, services: readonly Service[], isSimulated: (image: string) => boolean): void {
  const containers = containersOf(workload)
  if (containers[0] === undefined || containers.some(({ image, ports }) => ports || !isSimulated(String(image)))) return
  const targets = services
    .filter(service => isSelectedBy(service, workload.metadata.namespace, templateOf(workload).metadata?.labels))
    .flatMap(({ spec }) => spec.ports ?? [])
    .map(port => port?.targetPort ?? port?.port)
    .filter(Number.isInteger)
  if (targets.length > 0) Object.assign(containers[0], { ports: [...new Set(targets)].map(containerPort => ({ containerPort })) })
}
