// Reads the parts of a kubebuilder project's `config` that the user did not name. They may be missing, or be templates.

import { existsSync } from 'node:fs'
import { basename, dirname, join, resolve } from 'node:path'
import { findKustomization, type ManifestReader, readYamlFile } from '../../tools/manifests/node/index.js'
import type { KubernetesObject } from '../client.js'
import { hasKindIn, workloadKinds } from './installed-kinds.js'

export interface KubebuilderProject {
  readonly namespace?: string
  readonly webhooks?: string
  /** The folders that may contain `manager` and `default`, innermost first. */
  readonly folders: readonly string[]
}

const configDepthMax = 4 // This is deep enough for a path such as config/components/crd/bases/shops.yaml.

/**
 * Returns the settings that `make deploy` would add, if one of the paths is inside a kubebuilder project's `config`.
 */
export function findKubebuilderProject(manifests: readonly (string | KubernetesObject)[]): KubebuilderProject {
  const ancestors = (path: string, depth: number): readonly string[] =>
    depth === 0 ? [] : [dirname(path), ...ancestors(dirname(path), depth - 1)]
  const folders = manifests.flatMap(item => (typeof item === 'string' ? ancestors(resolve(item), configDepthMax) : []))
  const config = folders.find(folder => basename(folder) === 'config')
  if (config === undefined) return { folders: [] }
  const path = join(config, 'default', 'kustomization.yaml')
  const [deployed] = tryReadDocuments(path)
  const listed = [deployed?.resources ?? [], deployed?.bases ?? []]
    .flat()
    .map(item => resolve(dirname(path), String(item)))
  const candidates = (deployed === undefined ? [join(config, 'webhook')] : listed).filter(
    folder => basename(folder) === 'webhook'
  )
  const webhooks = candidates.find(folder => existsSync(join(folder, 'manifests.yaml')))
  return {
    folders: folders.slice(0, folders.indexOf(config) + 1),
    ...(deployed?.namespace && { namespace: deployed.namespace }),
    ...(webhooks !== undefined && { webhooks })
  }
}

export const readUnpatchedManager = ({ folders }: KubebuilderProject): readonly KubernetesObject[] =>
  folders.flatMap(folder => tryReadDocuments(join(folder, 'manager', 'manager.yaml')))

/**
 * Returns the manager's Deployment as `make deploy` would patch it, with the ConfigMaps and Secrets that come with it.
 */
export function readManager({ folders }: KubebuilderProject, reader: ManifestReader): readonly KubernetesObject[] {
  for (const path of folders.flatMap(folder => [findDefaultOverlay(folder) ?? [], join(folder, 'manager')].flat())) {
    const objects = reader.tryRead(path).map(({ object }) => object)
    if (objects.some(hasKindIn(workloadKinds)))
      return objects.filter(hasKindIn([...workloadKinds, 'ConfigMap', 'Secret']))
  }
  return []
}

/** Returns the folder of the kustomization that `make deploy` builds. */
export const findDefaultOverlay = (config: string): string | undefined =>
  [join(config, 'default'), join(config, 'default', 'base')].find(findKustomization)

function tryReadDocuments(path: string): readonly KubernetesObject[] {
  try {
    return readYamlFile(path)
  } catch {
    return []
  }
}
