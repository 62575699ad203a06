// Builds the steps of a run. After the user's steps come steps that delete their objects, and one that creates them
// again.

import { setTimeout as sleep } from 'node:timers/promises'
import { ApiError, type Client, type KubernetesObject, type RunningCluster, UnknownKindError } from '../../index.js'
import { type RecordedStep, stepsUser } from '../analysis/index.js'
import type { ClusterRecorder } from './cluster-recorder.js'
import { deleteIfExists } from './delete-if-exists.js'
import type { WorkloadStep } from './options-progress-and-result.js'

export interface RunStep extends Pick<RecordedStep, 'name' | 'role'> {
  apply(cluster: RunningCluster): unknown
}

/** The operator cannot work without these, so they are never deleted. */
const neverDeletedKinds = ['Namespace', 'CustomResourceDefinition']
const retryMs = 100

export const userSteps = (steps: readonly WorkloadStep[]): RunStep[] =>
  steps.map(step => ({
    name: step.name,
    role: 'user',
    apply: cluster => ('objects' in step ? applyAll(cluster.client, step.objects) : step.run(cluster))
  }))

/**
 * Custom objects are deleted first, in their own step, because a finalizer may need a Secret that came with them. If
 * there is a reference, `hasRest` says whether it has a step that deletes the other objects.
 */
export function closingSteps(steps: readonly WorkloadStep[], recorder: ClusterRecorder, hasRest?: boolean): RunStep[] {
  const created = createdBySteps(recorder)
  const definitions = recorder.checker.snapshot.list('apiextensions.k8s.io/v1', 'CustomResourceDefinition')
  const isCustom = ({ apiVersion }: KubernetesObject): boolean =>
    definitions.some(({ spec }) => apiVersion.startsWith(`${spec.group}/`))
  const first = created.some(isCustom) ? created.filter(isCustom) : created
  const rest = created.filter(object => !first.includes(object))
  const manifests = steps.flatMap(step => ('objects' in step ? step.objects : []))
  const recreated = created.map(
    object => manifests.find(manifest => isManifestOf(manifest, object)) ?? toNewManifest(object)
  )
  const deleteStep = (name: string, objects: readonly KubernetesObject[]): RunStep => ({
    name,
    role: 'delete',
    apply: ({ client }) => deleteAll(client, objects)
  })
  return [
    deleteStep('delete', first),
    ...((hasRest ?? rest.length > 0) ? [deleteStep('delete-rest', rest)] : []),
    { name: 'again', role: 'again', apply: ({ client }) => applyAll(client, recreated) }
  ]
}

/**
 * Retries transient API errors for `forMs`, then rejects with the last one. Time while `isKeptDown` is true does not
 * count.
 */
export async function applyStepWithRetries(
  step: RunStep,
  cluster: RunningCluster,
  { forMs, isKeptDown }: { readonly forMs: number; isKeptDown(): boolean },
  signal: AbortSignal
): Promise<void> {
  for (let untilMs: number | undefined; ; await sleep(retryMs, undefined, { signal })) {
    try {
      return void (await step.apply(cluster))
    } catch (error) {
      if (untilMs === undefined || isKeptDown()) untilMs = performance.now() + forMs
      if (!isTransient(error) || performance.now() >= untilMs) throw error
    }
  }
}

const isTransient = (error: unknown): boolean =>
  error instanceof ApiError &&
  (error.reason === 'Conflict' ||
    [429, 503, 504].includes(error.status) ||
    /failed calling webhook|conversion webhook/.test(error.message))

/** Returns the objects that the steps created and that still exist, each as it was first stored. */
function createdBySteps({ history, changes, checker }: ClusterRecorder): KubernetesObject[] {
  const revisions = new Set(history.filter(({ user }) => user === stepsUser).map(({ revision }) => revision))
  return changes
    .filter(({ type, revision }) => type === 'created' && revisions.has(revision))
    .map(({ object }): KubernetesObject => object)
    .filter(
      ({ kind, metadata }) => !neverDeletedKinds.includes(kind) && checker.snapshot.ofUid(metadata.uid) !== undefined
    )
}

const groupOf = (apiVersion: string): string => apiVersion.slice(0, Math.max(0, apiVersion.indexOf('/')))

const isManifestOf = ({ apiVersion, kind, metadata }: KubernetesObject, created: KubernetesObject): boolean =>
  kind === created.kind &&
  groupOf(apiVersion) === groupOf(created.apiVersion) &&
  metadata.name === created.metadata.name &&
  (created.metadata.namespace === undefined || (metadata.namespace ?? 'default') === created.metadata.namespace)

function toNewManifest({ status: _, metadata, ...rest }: KubernetesObject): KubernetesObject {
  const { name, generateName, namespace, labels, annotations, finalizers } = metadata
  const named = generateName === undefined ? { name } : { generateName }
  return { ...rest, metadata: { ...named, namespace, labels, annotations, finalizers } } as KubernetesObject
}

async function applyAll(client: Client, objects: readonly KubernetesObject[]): Promise<void> {
  for (const object of objects)
    await (object.metadata.name === undefined ? client.create(object) : client.apply(object)).catch(error => {
      // Kubernetes' error does not name the missing group.
      const lacksGroup =
        error instanceof ApiError && /could not find the requested resource|404 page not found/.test(error.message)
      throw lacksGroup ? new UnknownKindError(object.apiVersion, object.kind) : error
    })
}

/** Deletes like `kubectl delete`, but in reverse order of creation. */
async function deleteAll(client: Client, objects: readonly KubernetesObject[]): Promise<void> {
  for (const object of objects.toReversed()) await deleteIfExists(client, object)
}
