// A small change of the manifests that is meant to remove a finding, and its form as a kustomize component.

import { cloneJson, isMap } from '../../../../kubernetes/object/index.js'
import { formatYaml } from '../../../../kubernetes/yaml/index.js'
import { wrapText } from '../../../../runtime/std/index.js'
import type { ManifestObject } from '../../../manifests/index.js'
import { objectName } from '../../diagnosis/index.js'
import { type Application, objectsOf, type PreparedManifest } from '../application.js'
import { scaleToMinimum } from '../manifests.js'

/** What only some scenarios do: evict a pod, roll one out, stop one gracefully, or apply the manifests again. */
export type Activity = 'eviction' | 'rollout' | 'stop' | 'apply'

export interface Change {
  /** An imperative sentence, followed by what it assumes. */
  readonly description: string
  /** Strategic merge patches. Each has the kind and the name of its target. */
  readonly edits: readonly ManifestObject[]
  readonly additions?: readonly ManifestObject[]
  /** The causes that it brings on its workload on purpose. The description names their cost. */
  readonly tradeOffs?: readonly string[]
  readonly addsPods?: boolean
  /** If this is present, Kubernetes reads the changed fields only during that activity. */
  readonly onlyConcerns?: Activity
}

export interface Patch extends Change {
  readonly findingId: string
  readonly workload: string
}

/** Kubernetes merges these lists by a key. Our patches replace all others. */
const mergeKeys = new Map([
  ['containers', 'name'],
  ['webhooks', 'name'],
  ['topologySpreadConstraints', 'topologyKey']
])
/** A new readiness probe delays the start by up to its period. */
const addedStartupMs = 5_000

function merge(target: unknown, patch: unknown, key?: string): unknown {
  if (key !== undefined && Array.isArray(target) && Array.isArray(patch))
    return [
      ...patch.filter(change => !target.some(item => item[key] === change[key])),
      ...target.map(item => merge(item, patch.find(change => change[key] === item[key]) ?? {}))
    ]
  if (!isMap(patch)) return patch
  const members = new Map<string, unknown>(isMap(target) ? Object.entries(target) : [])
  for (const [name, value] of Object.entries(patch))
    if (value === null) members.delete(name)
    else members.set(name, merge(members.get(name), value, mergeKeys.get(name)))
  return Object.fromEntries(members)
}

const editsOf = (object: Parameters<typeof objectName>[0], patches: readonly Change[]): ManifestObject[] =>
  patches.flatMap(({ edits }) => edits.filter(edit => objectName(edit) === objectName(object)))

const patchObject = <T extends Parameters<typeof objectName>[0]>(object: T, patches: readonly Change[]): T =>
  editsOf(object, patches).reduce((patched, edit) => merge(patched, edit) as T, object)

const additionsOf = (patches: readonly Change[]): ManifestObject[] => [
  ...new Map(patches.flatMap(({ additions = [] }) => additions).map(object => [objectName(object), object])).values()
]

/** Returns a copy. A workload still starts with the minimum of its autoscaler. */
export function patchManifests(manifests: readonly PreparedManifest[], patches: readonly Change[]): PreparedManifest[] {
  const patched = manifests.map(manifest => {
    const { object, written } = manifest
    const original =
      written === undefined
        ? object
        : (merge(object, { spec: { replicas: written.replicas ?? null } }) as ManifestObject)
    return { ...manifest, object: patchObject(original, patches) }
  })
  for (const manifest of patched) if (manifest.written !== undefined) scaleToMinimum(manifest, objectsOf(patched))
  return [...patched, ...additionsOf(patches).map(object => ({ object, file: 'a patch' }))]
}

export function patchApplication(application: Application, patches: readonly Change[]): Application {
  const manifests = patchManifests(application.manifests, patches)
  const workloads = application.workloads.map(original => {
    const workload = patchObject(original, patches)
    const replicas = manifests.find(({ object }) => objectName(object) === objectName(workload))?.object.spec.replicas
    return replicas ? { ...workload, spec: { ...workload.spec, replicas } } : workload
  })
  // The status of the budgets is no longer known.
  return { ...application, manifests, workloads, budgets: [], startupMs: application.startupMs + addedStartupMs }
}

/** Returns the text of each file, by its name. `all` are the objects of the application. */
export function formatComponent(patches: readonly Patch[], all: readonly ManifestObject[]): Map<string, string> {
  const files = new Map<string, string>()
  const add = (name: string, object: ManifestObject, comment = ''): string => {
    const base = name.replace(/[^\w.-]+/g, '-').slice(0, 200)
    const file = files.has(`${base}.yaml`) ? `${base}-${files.size}.yaml` : `${base}.yaml`
    files.set(file, (comment && `${wrapText(comment, 78).replace(/^/gm, '# ')}\n`) + formatYaml(cloneJson(object)))
    return file
  }
  // The files may get their namespace only when they are installed, so a target names it only if it must.
  const targetOf = ({ kind, metadata: { name, namespace = 'default' } }: ManifestObject): object =>
    all.filter(object => object.kind === kind && object.metadata.name === name).length > 1
      ? { kind, name, namespace }
      : { kind, name }
  const component = {
    ...{ apiVersion: 'kustomize.config.k8s.io/v1alpha1', kind: 'Component' },
    resources: additionsOf(patches).map(object => add(objectName(object), object)),
    patches: patches.flatMap(({ findingId, description, edits }) =>
      edits.map(edit => ({ path: add(findingId, edit, description), target: targetOf(edit) }))
    )
  }
  return files.set('kustomization.yaml', formatYaml(component))
}
