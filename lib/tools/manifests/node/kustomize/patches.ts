// Applies the patches of a kustomization. kubebuilder keeps conversion webhooks and the manager's variables in them.

import { existsSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { applyJsonPatch, isCustomResource, isMap, type Json } from '../../../../kubernetes/object/index.js'
import { getOwn } from '../../../../runtime/std/index.js'
import { inNamespace, type ManifestObject, parseDocuments } from '../../index.js'
import { readYamlFile } from '../files.js'
import { idsOf, type Layer, needsKubectl, type Resource } from './context.js'

/** All fields except the selectors are regular expressions. */
type PatchTarget = Readonly<
  Record<
    'group' | 'version' | 'kind' | 'namespace' | 'name' | 'labelSelector' | 'annotationSelector',
    string | undefined
  >
>

interface PatchEntry {
  readonly path?: string
  readonly patch?: string
  readonly target?: PatchTarget
  readonly options?: object
}

/**
 * The lists of built-in kinds that operators' patches merge or replace. Only kustomize has the schemas for the others.
 */
const mergeKeys = {
  containers: 'name',
  initContainers: 'name',
  env: 'name',
  volumes: 'name',
  webhooks: 'name',
  volumeMounts: 'mountPath',
  ports: 'containerPort'
}
const replacedLists = ['args', 'command', 'envFrom', 'rules', 'subjects', 'tolerations', 'versions', 'matchExpressions']

export function applyPatches(listed: readonly Resource[], layer: Layer, field: string): readonly Resource[] {
  let resources = listed
  for (const written of (layer.fields[field] ?? []) as readonly (string | PatchEntry)[]) {
    const entry: PatchEntry =
      typeof written !== 'string' ? written : /[\n{]/.test(written) ? { patch: written } : { path: written }
    const isSupported = (entry.target?.labelSelector ?? entry.target?.annotationSelector ?? entry.options) === undefined
    if (!isSupported) layer.report('transforms', needsKubectl(layer, 'has a patch with a selector or options'))
    for (const body of isSupported ? readBodies(entry, layer) : []) {
      const targets = new Set(
        entry.target
          ? resources.filter(resource => isSelected(resource, entry.target as PatchTarget))
          : findNamed(resources, body, layer)
      )
      resources = resources.flatMap(resource =>
        !targets.has(resource)
          ? resource
          : body.$patch === 'delete'
            ? []
            : { ...resource, object: patchObject(resource.object, body, layer) }
      )
    }
  }
  return resources
}

function readBodies({ path, patch = '' }: PatchEntry, { file, report }: Layer): readonly ManifestObject[] {
  if (path === undefined) return parseDocuments(patch, `a patch in ${file}`).map(({ value }) => value as ManifestObject)
  if (existsSync(join(dirname(file), path))) return readYamlFile(join(dirname(file), path))
  report('missing-files', `${file} has the patch ${path}, which does not exist`)
  return []
}

function findNamed(
  resources: readonly Resource[],
  { apiVersion, kind, metadata }: ManifestObject,
  { file, report }: Layer
): Resource[] {
  const named = resources.filter(
    resource => resource.object.kind === kind && idsOf(resource).some(({ name }) => name === metadata?.name)
  )
  const hasId = ({ name, namespace = 'default' }: ManifestObject['metadata']): boolean =>
    name === metadata.name && namespace === (metadata.namespace ?? 'default')
  const exact = named.filter(resource => resource.object.apiVersion === apiVersion && idsOf(resource).some(hasId))
  if (!kind || !metadata?.name) report('missing-files', `a patch in ${file} needs a target, or a kind and a name`)
  else if (named.length === 0) report('transforms', `${file} patches ${kind} ${metadata.name}, which it does not list`)
  else if (exact.length !== 1)
    report('layout', `${file} patches ${kind} ${metadata.name} without its exact apiVersion and namespace`)
  return exact.length > 0 ? exact : named
}

/** A target selects by the original or the current name, but not by those in between. */
function isSelected(resource: Resource, target: PatchTarget): boolean {
  const { apiVersion, kind, metadata } = resource.object
  const [version, group = ''] = apiVersion.split('/').reverse()
  const [original = metadata] = resource.formerIds
  const isNamespaced = inNamespace(resource.object, 'any').metadata.namespace === 'any'
  const matches = (pattern: string | undefined, ...texts: unknown[]): boolean =>
    !pattern || texts.some(text => new RegExp(`^(${pattern})$`).test(String(text)))
  return (
    matches(target.group, group) &&
    matches(target.version, version) &&
    matches(target.kind, kind) &&
    matches(
      target.namespace,
      ...(isNamespaced ? [original.namespace ?? 'default', metadata.namespace ?? 'default'] : [''])
    ) &&
    matches(target.name, original.name, metadata.name)
  )
}

function patchObject(object: ManifestObject, body: ManifestObject, layer: Layer): ManifestObject {
  const { apiVersion, kind, metadata } = object
  if (!Array.isArray(body)) {
    const patch = {
      ...body,
      apiVersion,
      kind,
      metadata: { ...body.metadata, name: metadata.name, namespace: metadata.namespace ?? null }
    }
    return merge(object, patch, '', { layer, hasSchema: !isCustomResource(object) }) as ManifestObject
  }
  const result = applyJsonPatch(object as Json, body as Json)
  if (!result.ok)
    layer.report(
      'transforms',
      `${layer.file}: cannot apply a patch to ${kind} ${metadata.name}: ${result.detail ?? result.error.message}`
    )
  const patched = result.ok ? (result.value as ManifestObject) : object
  if (patched.metadata?.name !== metadata.name)
    layer.report('layout', needsKubectl(layer, `renames ${kind} ${metadata.name} and the references to it`))
  return patched
}

function merge(
  target: unknown,
  patch: unknown,
  field: string,
  context: { readonly layer: Layer; readonly hasSchema: boolean }
): unknown {
  const { layer, hasSchema } = context
  if (isMap(patch)) {
    const merged = new Map<string, unknown>(Object.entries(isMap(target) ? target : {}))
    for (const [key, value] of Object.entries(patch))
      if (key.startsWith('$')) layer.report('transforms', needsKubectl(layer, `has a patch with ${key}`))
      else if (value === null) merged.delete(key)
      else merged.set(key, merge(merged.get(key), value, key, context))
    return Object.fromEntries(merged)
  }
  if (!Array.isArray(patch) || !hasSchema || replacedLists.includes(field)) return patch
  const [key, items] = [getOwn(mergeKeys, field), Array.isArray(target) ? target : []]
  const isKeyed =
    key !== undefined &&
    [patch, items].every(list => new Set(list.flatMap(item => item?.[key] ?? [])).size === list.length)
  // Ports have a second key, their protocol.
  if (items.length > 0 && (!isKeyed || field === 'ports'))
    layer.report('transforms', needsKubectl(layer, `merges the list ${field}`))
  if (!isKeyed) return patch
  const sameIn = (list: readonly ManifestObject[], item: ManifestObject): unknown =>
    list.find(other => other[key] === item[key])
  const patched = patch
    .filter(item => item.$patch !== 'delete')
    .map(item => merge(sameIn(items, item), item, '', context))
  return [...patched, ...items.filter(item => sameIn(patch, item) === undefined)]
}
