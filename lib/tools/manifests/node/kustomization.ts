// Reads what a kustomization lists. That gives the file and line of each object that kustomize printed, which is found
// by the name that it should have got.

import { existsSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { Manifest, ManifestObject } from '../index.js'
import { findKustomization, isFolder, parseWithCache, readText, readYamlFile } from './files.js'

/** The depth is limited because a kustomization may list itself. */
const nestingMax = 8
const listingFields = ['apiVersion', 'kind', 'metadata', 'resources']

export function onlyListsResources(kustomization: string): boolean {
  const fields = Object.entries(readYamlFile(kustomization)[0] ?? {})
  return fields.every(([name, value]) => listingFields.includes(name) || value === null || value.length === 0)
}

interface Origin {
  readonly manifest: Manifest
  readonly name: string | undefined
  readonly namespace: string | undefined
}

function listOrigins(path: string, depthLeft: number): Origin[] {
  if (!existsSync(path) || depthLeft === 0) return []
  try {
    if (!isFolder(path))
      return parseWithCache(readText(path), path).map(manifest => ({
        manifest,
        name: manifest.object.metadata.name,
        namespace: manifest.object.metadata.namespace
      }))
    const { resources, bases, components, namePrefix, nameSuffix, namespace } = readYamlFile(
      findKustomization(path) ?? ''
    )[0] as ManifestObject
    return [bases, resources, components]
      .flatMap(list => list ?? [])
      .flatMap(entry => listOrigins(join(path, entry), depthLeft - 1))
      .map(origin => ({
        ...origin,
        name: [namePrefix, origin.name, nameSuffix].join(''),
        namespace: namespace ?? origin.namespace
      }))
  } catch {
    return [] // kustomize has accepted the file, so only its line numbers are lost.
  }
}

/**
 * An object without a known origin, such as a generated one, is attributed to the kustomization, and counts as listed
 * first.
 */
export function withOrigins(rendered: readonly Manifest[], kustomization: string, inListedOrder: boolean): Manifest[] {
  const origins = listOrigins(dirname(kustomization), nestingMax)
  const keyOf = ({ apiVersion, kind }: ManifestObject, ...id: unknown[]): string => [apiVersion, kind, ...id].join(' ')
  const indexes = new Map<string, number>()
  // Some kinds get no namespace or no prefix. The more exact keys are set last.
  for (const [index, { manifest }] of origins.entries())
    indexes.set(keyOf(manifest.object, manifest.object.metadata.name), index)
  for (const [index, { manifest, name, namespace }] of origins.entries())
    indexes.set(keyOf(manifest.object, name), index).set(keyOf(manifest.object, name, namespace), index)
  const located = rendered.map(({ object }) => {
    const { name, namespace } = object.metadata
    const index = indexes.get(keyOf(object, name, namespace)) ?? indexes.get(keyOf(object, name)) ?? -1
    const source = origins[index]?.manifest
    return {
      index,
      manifest: source === undefined ? { object, file: kustomization } : { ...source, object, base: source.object }
    }
  })
  return (inListedOrder ? located.sort((a, b) => a.index - b.index) : located).map(({ manifest }) => manifest)
}
