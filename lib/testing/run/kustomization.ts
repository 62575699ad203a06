// Applies the patches and the namespace of a kustomization.yaml to the objects that are installed for a program.
//
// kubebuilder keeps conversion webhooks and webhook selectors in such patches. Name prefixes, labels, components and
// replacements are ignored. No name changes, so references between the objects stay valid.

import { existsSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { applyJsonPatch, applyMergePatch, applyStrategicMergePatch, type Json, type Schema } from '../../kubernetes/object/index.js'
import { readDocuments } from '../../kubernetes/yaml/index.js'
import type { KubernetesObject } from '../client.js'
import { type Customize, type ManifestFile, readYamlFile } from '../manifest-files.js'
import { hasKindIn, installedKinds, moveToNamespace, namespacePlaceholder, webhookKinds, workloadKinds } from './installed-kinds.js'
import { applyGenerators } from './kustomize-generators.js'

/** Selects the objects that a patch applies to. All fields except the selectors are regular expressions. */
interface PatchTarget {
  readonly group?: string
  readonly version?: string
  readonly kind?: string
  readonly namespace?: string
  readonly name?: string
  readonly labelSelector?: string
  readonly annotationSelector?: string
}

interface PatchEntry {
  readonly path?: string
  readonly patch?: string
  readonly target?: PatchTarget
}

interface Named {
  readonly name: string
}

const listMergedBy = (patchMergeKey: string, properties: Record<string, Schema> = {}): Schema => ({
  type: 'array',
  patchStrategy: ['merge'],
  patchMergeKey,
  items: { properties }
})
const containers = listMergedBy('name', {
  env: listMergedBy('name'),
  ports: listMergedBy('containerPort'),
  volumeMounts: listMergedBy('mountPath')
})
const podSpec: Schema = { properties: { containers, initContainers: containers, volumes: listMergedBy('name') } }
/** The lists that patches of an operator's Deployment merge. The full schemas are loaded only by the API server. */
const workloadSchema: Schema = { properties: { spec: { properties: { template: { properties: { spec: podSpec } } } } } }

export const applyKustomization: Customize = (listed, kustomization, path) => {
  const files = applyPatches(listed, kustomization, path, hasKindIn(installedKinds))
  if (!kustomization.namespace) return files
  const from = [namespacePlaceholder, ...listed.flatMap(({ objects }) => objects.map(({ metadata }) => metadata.namespace))]
  return files.map(file => ({ ...file, objects: file.objects.map(object => moveToNamespace(object, from, kustomization.namespace)) }))
}

/** Also patches workloads and runs generators, which determine the operator's variables. What it cannot do is passed to `skip`. */
export const kustomizeWithWorkloads =
  (skip: (problem: string) => void): Customize =>
  (listed, kustomization, path) => {
    if (kustomization.components?.length > 0) skip(`${path} has components, which kabuki does not apply`)
    const files = applyPatches(applyGenerators(listed, kustomization, path, skip), kustomization, path, hasKindIn(workloadKinds), skip)
    return applyKustomization(files, kustomization, path)
  }

/**
 * A patch that selects by labels or annotations is skipped, because we do not add the labels and annotations that kustomize would. A
 * patch that fails is an error. If `skip` is set, both are passed to it instead.
 */
export function applyPatches(
  files: readonly ManifestFile[],
  kustomization: KubernetesObject,
  path: string,
  isPatchable: (object: KubernetesObject) => boolean,
  skip?: (problem: string) => void
): readonly ManifestFile[] {
  const listed: readonly (string | PatchEntry)[] = ['patchesStrategicMerge', 'patches', 'patchesJson6902'].flatMap(
    field => kustomization[field] ?? []
  )
  const patches = listed.flatMap(entry => patchesOf(entry, dirname(path)))
  const patchObject = (original: KubernetesObject): KubernetesObject[] => {
    let object = original
    for (const { target, body } of patches) {
      if (!isPatchable(object) || !isTarget(object, target)) continue
      if ((target.labelSelector ?? target.annotationSelector) !== undefined) {
        skip?.(`${path} has a patch with a selector, which kabuki does not apply`)
        continue
      }
      if (body.$patch === 'delete') return []
      try {
        object = applyPatch(object, body, path)
      } catch (error) {
        if (skip === undefined) throw error
        skip((error as Error).message)
      }
    }
    return [object]
  }
  return files.map(file => ({ ...file, objects: file.objects.flatMap(patchObject) }))
}

function patchesOf(
  listed: string | PatchEntry,
  folder: string
): readonly { readonly target: PatchTarget; readonly body: KubernetesObject }[] {
  const isText = typeof listed === 'string' && listed.includes('\n')
  const { path, patch = '', target }: PatchEntry = typeof listed !== 'string' ? listed : isText ? { patch: listed } : { path: listed }
  if (path !== undefined && !existsSync(join(folder, path))) throw new Error(`patch ${path} not found in ${folder}`)
  const bodies = path === undefined ? (readDocuments(patch) as readonly KubernetesObject[]) : readYamlFile(join(folder, path))
  return bodies.map(body => {
    const named = { kind: body.kind, name: body.metadata?.name ?? '' }
    if (!target && !(named.kind && named.name)) throw new Error(`${path ?? 'a patch'} in ${folder} needs a target, or a kind and a name`)
    return { target: target ?? named, body }
  })
}

function isTarget(object: KubernetesObject, target: PatchTarget): boolean {
  const [version, group] = object.apiVersion.split('/').reverse()
  const { namespace = 'default', name } = object.metadata
  const matches = (pattern: string | undefined, text = ''): boolean => !pattern || new RegExp(`^(${pattern})$`).test(text)
  return (
    matches(target.group, group) &&
    matches(target.version, version) &&
    matches(target.kind, object.kind) &&
    matches(target.namespace, namespace) &&
    matches(target.name, name)
  )
}

const mergeWorkload = (target: Json, patch: Json) => applyStrategicMergePatch(target, patch, 'workload', { get: () => workloadSchema })

function applyPatch(object: KubernetesObject, body: KubernetesObject, path: string): KubernetesObject {
  const merge = hasKindIn(workloadKinds)(object) ? mergeWorkload : applyMergePatch
  const apply = (target: unknown, patch: unknown): unknown => {
    const result = (Array.isArray(patch) ? applyJsonPatch : merge)(target as Json, patch as Json)
    if (!result.ok)
      throw new Error(`${path}: cannot apply a patch to ${object.kind} ${object.metadata.name}: ${result.detail ?? result.error.message}`)
    return result.value
  }
  if (Array.isArray(body)) return apply(object, body) as KubernetesObject
  const { apiVersion, kind, metadata } = object
  const patch: KubernetesObject = { ...body, apiVersion, kind, metadata: { ...body.metadata, name: metadata.name ?? '' } }
  // The patch may name the namespace that the workload had before a base moved it.
  if (hasKindIn(workloadKinds)(object)) delete patch.metadata.namespace
  // A merge patch replaces lists. kustomize merges webhooks by name, and kubebuilder's patches rely on that.
  if (hasKindIn(webhookKinds)(object) && Array.isArray(body.webhooks)) {
    const hooks = new Map<string, unknown>((object.webhooks ?? []).map((hook: Named) => [hook.name, hook]))
    for (const hook of body.webhooks as readonly (Named & { readonly $patch?: string })[])
      if (hook.$patch === 'delete') hooks.delete(hook.name)
      else hooks.set(hook.name, apply(hooks.get(hook.name) ?? {}, hook))
    patch.webhooks = [...hooks.values()]
  }
  return apply(object, patch) as KubernetesObject
}
