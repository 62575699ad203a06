// Fills in the namespaces, accounts, classes, Secrets and ConfigMaps that an export's pods need. Each is as complete as
// its users show, and none changes where a pod can run.

import type { ConfigMap, PodSpec, RuntimeClass } from '../../kubernetes/kinds/index.js'
import { setOwn } from '../../runtime/std/index.js'
import { referencesOf } from '../manifests/index.js'
import { hiddenBase64, hiddenValue } from './hidden-values.js'
import type { ObjectSet } from './object-set.js'
import { isTokenVolume, templateOf } from './pod-specs.js'

const dataSources = [
  { kind: 'Secret', source: 'secret', value: hiddenBase64 },
  { kind: 'ConfigMap', source: 'configMap', value: hiddenValue }
] as const

export function fillInputs(objects: ObjectSet): void {
  // Pods come first, because only they show the values of their classes.
  for (const object of [...objects.list('Pod'), ...objects.all().filter(({ kind }) => kind !== 'Pod')]) {
    const { namespace } = object.metadata
    if (namespace === undefined) continue
    fillNamespace(objects, namespace)
    const spec = templateOf(object)?.spec
    if (spec === undefined) continue
    objects.fill({
      apiVersion: 'v1',
      kind: 'ServiceAccount',
      metadata: { name: spec.serviceAccountName || 'default', namespace }
    })
    fillClasses(objects, spec)
    fillData(objects, spec, namespace)
  }
  // Simulated nodes have only the default handler.
  for (const runtimeClass of objects.list('RuntimeClass') as RuntimeClass[]) runtimeClass.handler = 'runc'
}

function fillNamespace(objects: ObjectSet, name: string): void {
  objects.fill({ apiVersion: 'v1', kind: 'Namespace', metadata: { name }, spec: { finalizers: ['kubernetes'] } })
}

function fillClasses(objects: ObjectSet, spec: PodSpec): void {
  const { priorityClassName, priority = 0, preemptionPolicy, runtimeClassName, overhead } = spec
  if (priorityClassName && !priorityClassName.startsWith('system-'))
    objects.fill({
      apiVersion: 'scheduling.k8s.io/v1',
      kind: 'PriorityClass',
      metadata: { name: priorityClassName },
      value: priority,
      ...(preemptionPolicy && { preemptionPolicy })
    })
  if (runtimeClassName)
    objects.fill({
      apiVersion: 'node.k8s.io/v1',
      kind: 'RuntimeClass',
      metadata: { name: runtimeClassName },
      ...(overhead && { overhead: { podFixed: overhead } })
    })
}

function fillData(objects: ObjectSet, spec: PodSpec, namespace: string): void {
  const withoutToken = { ...spec, volumes: spec.volumes?.filter(volume => !isTokenVolume(volume)) }
  for (const { kind, source, value } of dataSources)
    for (const { secretName, name = secretName, key, items = [] } of referencesOf(withoutToken, source)) {
      if (!name) continue
      const object = objects.fill<ConfigMap>({ apiVersion: 'v1', kind, metadata: { name, namespace } })
      for (const item of [{ key }, ...items]) {
        if (!item.key || Object.hasOwn(object.binaryData ?? {}, item.key)) continue
        object.data ??= {}
        setOwn(object.data, item.key, value)
      }
    }
}
