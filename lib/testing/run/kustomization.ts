// Applies the patches and the namespace of a kustomization.yaml to the objects that are installed for a program.
//
// kubebuilder keeps conversion webhooks and webhook selectors in such patches. Name prefixes, labels, generators, components and
// replacements are ignored. No name changes, so references between the objects stay valid.

import { existsSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { applyJsonPatch, applyMergePatch, type Json } from '../../kubernetes/object/index.js'
import { readDocuments } from '../../kubernetes/yaml/index.js'
import type { KubernetesObject } from '../client.js'
import { type Customize, readYamlFile } from '../manifest-files.js'
import { hasKindIn, installedKinds, moveToNamespace, namespacePlaceholder, webhookKinds } from './installed-kinds.js'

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

export const applyKustomization: Customize = (files, kustomization, path) => {
  const listed: readonly (string | PatchEntry)[] = ['patchesStrategicMerge', 'patches', 'patchesJson6902'].flatMap(
    field => kustomization[field] ?? []
  )
  const patches = listed.flatMap(entry => patchesOf(entry, dirname(path)))
  const from = [namespacePlaceholder, ...files.flatMap(({ objects }) => objects.map(({ metadata }) => metadata.namespace))]
  const customizeObject = (original: KubernetesObject): KubernetesObject[] => {
    let object = original
    for (const { target, body } of patches) {
      if (!isTarget(object, target)) continue
      if (body.$patch === 'delete') return []
      object = applyPatch(object, body, path)
    }
    return [kustomization.namespace ? moveToNamespace(object, from, kustomization.namespace) : object]
  }
  return files.map(file => ({ ...file, objects: file.objects.flatMap(customizeObject) }))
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

/** A patch that selects by labels or annotations is skipped, because we do not add the labels and annotations that kustomize would. */
function isTarget(object: KubernetesObject, target: PatchTarget): boolean {
  if (!hasKindIn(installedKinds)(object) || (target.labelSelector ?? target.annotationSelector) !== undefined) return false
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

function applyPatch(object: KubernetesObject, body: KubernetesObject, path: string): KubernetesObject {
  const apply = (target: unknown, patch: unknown): unknown => {
    const result = (Array.isArray(patch) ? applyJsonPatch : applyMergePatch)(target as Json, patch as Json)
    if (!result.ok)
      throw new Error(`${path}: cannot apply a patch to ${object.kind} ${object.metadata.name}: ${result.detail ?? result.error.message}`)
    return result.value
  }
  if (Array.isArray(body)) return apply(object, body) as KubernetesObject
  const { apiVersion, kind, metadata } = object
  const patch: KubernetesObject = { ...body, apiVersion, kind, metadata: { ...body.metadata, name: metadata.name ?? '' } }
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
