// Builds the objects that pods refer to, but that live elsewhere: Secrets, ConfigMaps, accounts and classes.

import type { PodDisruptionBudget } from '../../../../kubernetes/kinds/index.js'
import { cloneJson } from '../../../../kubernetes/object/index.js'
import { setOwn } from '../../../../runtime/std/index.js'
import { type ManifestObject, referencesOf } from '../../../manifests/index.js'
import { isCoveredBy, objectName } from '../../diagnosis/index.js'
import { podSpecOf, type ScenarioSettings } from '../application.js'

const keptJobsDefault = 3
const clusterScopedKinds = ['PriorityClass', 'RuntimeClass', 'StorageClass', 'PersistentVolume']
const builtIn =
  /^(serviceaccount\/default(\.[^.]+)?|configmap\/kube-root-ca\.crt.*|priorityclass\/system-.*|storageclass\/(standard|faulty))$/

export class Placeholders {
  readonly #supplied = new Map<string, ManifestObject>()
  readonly #written: Set<string>

  constructor(written: readonly ManifestObject[]) {
    // `--namespace` also ends up on objects that have none.
    this.#written = new Set(
      written.map(({ kind, metadata }) =>
        objectName({ kind, metadata: clusterScopedKinds.includes(kind) ? { name: metadata.name ?? '' } : metadata })
      )
    )
  }

  get all(): ManifestObject[] {
    return [...this.#supplied.values()]
  }

  /** Returns the placeholder, or undefined if the manifests or every cluster have that object. */
  supply(
    type: string,
    name: string | undefined,
    namespace: string | undefined,
    fields: object = {}
  ): ManifestObject | undefined {
    const [apiVersion = '', kind = ''] = type.split(' ')
    const object = { apiVersion, kind, metadata: { name: name ?? '', ...(namespace && { namespace }) }, ...fields }
    const key = objectName(object)
    if (!name || builtIn.test(key) || this.#written.has(key)) return undefined
    return this.#supplied.getOrInsert(key, object)
  }
}

export function supplyPodInputs(
  objects: readonly ManifestObject[],
  placeholders: Placeholders,
  { runtime }: ScenarioSettings
): void {
  // A real program that generates its own Secret would keep the placeholder instead.
  const mayCreate = (resource: string): boolean =>
    runtime === 'runc' &&
    objects
      .flatMap(({ rules }) => rules ?? [])
      .some(({ resources, verbs }) => RegExp(`${resource}|\\*`).test(resources) && /create|\*/.test(verbs))
  for (const object of objects) {
    const [spec, { namespace }] = [podSpecOf(object), object.metadata]
    if (!spec) continue
    placeholders.supply('v1 ServiceAccount', spec.serviceAccountName || spec.serviceAccount, namespace)
    placeholders.supply('scheduling.k8s.io/v1 PriorityClass', spec.priorityClassName, undefined, {
      value: spec.priority ?? 0
    })
    if (runtime !== 'runc' || !['runc', 'stand-in'].includes(spec.runtimeClassName))
      placeholders.supply('node.k8s.io/v1 RuntimeClass', spec.runtimeClassName, undefined, { handler: 'runc' })
    for (const [kind, source, field] of [
      ['Secret', 'secret', 'stringData'],
      ['ConfigMap', 'configMap', 'data']
    ] as const)
      for (const { name, secretName, key, items } of mayCreate(`${kind.toLowerCase()}s`)
        ? []
        : referencesOf(spec, source)) {
        const data = placeholders.supply(`v1 ${kind}`, name ?? secretName, namespace, { [field]: {} })?.[field]
        for (const item of [{ key }, ...(items ?? [])])
          if (data !== undefined && item.key) setOwn(data, item.key, 'placeholder')
      }
  }
}

/** Names the objects that a pod cannot start without, or the class of a claim, as `objectName` does. */
export function inputsOf(object: ManifestObject): string[] {
  const { kind, metadata } = object
  const spec = podSpecOf(object)
  const named = (type: string, names: readonly (string | undefined)[], namespace?: string): string[] =>
    names.flatMap(name => (name ? objectName({ kind: type, metadata: { name, ...(namespace && { namespace }) } }) : []))
  if (kind === 'PersistentVolumeClaim') return named('StorageClass', [object.spec?.storageClassName])
  if (!spec) return []
  const volumes: ManifestObject[] = spec.volumes ?? []
  const claims: ManifestObject[] = object.spec.volumeClaimTemplates ?? []
  const referenced = (source: 'secret' | 'configMap'): (string | undefined)[] =>
    referencesOf(spec, source).map(({ name, secretName }) => name ?? secretName)
  const names = [
    ...named('Secret', referenced('secret'), metadata.namespace),
    ...named('ConfigMap', referenced('configMap'), metadata.namespace),
    ...named('ServiceAccount', [spec.serviceAccountName], metadata.namespace),
    ...named(
      'PersistentVolumeClaim',
      volumes.map(volume => volume.persistentVolumeClaim?.claimName),
      metadata.namespace
    ),
    ...named(
      'StorageClass',
      claims.map(claim => claim.spec?.storageClassName)
    )
  ]
  return [...new Set(names)]
}

/** A CronJob leaves the pods of its last runs behind, and a budget that selects them counts them. */
export function earlierJobs(objects: readonly ManifestObject[]): ManifestObject[] {
  const budgets = objects.filter(({ kind }) => kind === 'PodDisruptionBudget') as unknown as PodDisruptionBudget[]
  return objects
    .filter(({ apiVersion, kind, spec }) => apiVersion === 'batch/v1' && kind === 'CronJob' && spec.suspend !== true)
    .filter(({ metadata, spec }) =>
      budgets.some(budget => isCoveredBy(budget, metadata.namespace, spec.jobTemplate.spec.template.metadata?.labels))
    )
    .flatMap(({ apiVersion, metadata: { name, namespace }, spec }) =>
      Array.from(
        { length: Math.min(keptJobsDefault, spec.successfulJobsHistoryLimit ?? keptJobsDefault) },
        (_, index) => ({
          ...{ apiVersion, kind: 'Job', spec: avoidingFirstNode(spec.jobTemplate.spec) },
          metadata: { name: `${name}-${index + 1}`, ...(namespace && { namespace }) }
        })
      )
    )
}

/**
 * A drain deletes finished pods whatever the budget says, so on the node that is drained first they would block
 * nothing.
 */
function avoidingFirstNode(jobSpec: ManifestObject['spec']): ManifestObject['spec'] {
  const copy = cloneJson(jobSpec)
  const { spec } = copy.template
  const preference = { matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'NotIn', values: ['worker-1'] }] }
  const nodeAffinity = {
    ...spec.affinity?.nodeAffinity,
    preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 100, preference }]
  }
  spec.affinity = { ...spec.affinity, nodeAffinity }
  return copy
}
