// Reads an operator's manifests to find what a cluster needs when the operator runs outside it.
//
// They can be kubebuilder's `config`, a release file or `helm template` output. Bad files are reported before a cluster starts.

import { existsSync } from 'node:fs'
import { basename, dirname, join, resolve } from 'node:path'
import { isCustomResource, isMap } from '../../kubernetes/object/index.js'
import type { KubernetesObject } from '../client.js'
import { type ManifestFile, readManifestFiles, readYamlFile, toManifest } from '../manifest-files.js'
import {
  bindingKinds,
  hasKindIn,
  installedKinds,
  moveToNamespace,
  namespacePlaceholder,
  roleKinds,
  subjectsOf,
  webhookKinds,
  workloadKinds
} from './installed-kinds.js'
import { applyKustomization } from './kustomization.js'
import { findOperatorGrants, type RoleGrant } from './operator-roles.js'

/** Paths of files, folders or kustomizations, or objects. */
export type Manifests = string | readonly (string | KubernetesObject)[]

export interface InstallOptions {
  /** The program's CustomResourceDefinitions. Their conversion webhooks are pointed at the program. */
  readonly crds?: Manifests
  /** The program's roles and bindings. It gets no other permissions. By default, it runs as an administrator. */
  readonly rbac?: Manifests
  /** The program's webhook configurations. Default: any found in `crds` and `rbac`, or else kubebuilder's `config/webhook`. */
  readonly webhooks?: Manifests
  /** The program's namespace. Default: the one in its manifests, or else `default`. */
  readonly namespace?: string
  /** Environment variables to set in addition to PATH, HOME, TMPDIR and KUBECONFIG. */
  readonly env?: Readonly<Record<string, string>>
}

export interface Installation {
  readonly namespace: string
  /** The objects to install, in the order in which they are applied. `source` names the option and the file. */
  readonly objects: readonly SourcedObject[]
  /** Undefined if the program runs as an administrator. */
  readonly grants: readonly RoleGrant[] | undefined
  /** The variables that the operator's Deployment sets to its namespace. */
  readonly env: Readonly<Record<string, string>>
  /** The objects that are not installed, such as `Deployment manager`. */
  readonly skipped: readonly string[]
}

export interface SourcedObject {
  readonly source: string
  readonly object: KubernetesObject
}

const expectedKinds = {
  crds: { kinds: ['CustomResourceDefinition'], text: 'CustomResourceDefinition' },
  rbac: { kinds: [...roleKinds, ...bindingKinds], text: 'Role, ClusterRole or binding' },
  webhooks: { kinds: webhookKinds, text: 'webhook configuration' }
}
const namespacePattern = /^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$/
const configDepthMax = 4 // This is deep enough for a path such as config/components/crd/bases/shops.yaml.

/** Throws an Error that names the option and the file. */
export function readInstallation(options: InstallOptions): Installation {
  if (options.namespace !== undefined && !namespacePattern.test(options.namespace))
    throw new Error(`namespace: ${JSON.stringify(options.namespace)} is not a valid namespace name`)
  const files = new Map<string, readonly ManifestFile[]>() // The same large file may be passed for all three options.
  const readFor = (option: keyof typeof expectedKinds): SourcedObject[] => readOption(option, options[option], files)
  const [crds, rbac] = [readFor('crds'), readFor('rbac')]
  const entries = [...crds, ...rbac, ...readFor('webhooks')]
  const project = findKubebuilderProject([options.rbac ?? [], options.crds ?? []].flat())
  // ENABLE_WEBHOOKS=false tells kubebuilder's main.go not to serve webhooks.
  const mayHaveWebhooks = options.webhooks === undefined && options.env?.ENABLE_WEBHOOKS !== 'false'
  if (mayHaveWebhooks && !entries.some(({ object }) => hasKindIn(webhookKinds)(object)))
    entries.push(...readOption('webhooks', project.webhooks, files))
  const manifestNamespace = namespaceIn(entries.map(({ object }) => object))
  const namespace =
    options.namespace ?? (manifestNamespace === namespacePlaceholder ? project.namespace : undefined) ?? manifestNamespace ?? 'default'
  const relocate = ({ object }: SourcedObject): KubernetesObject =>
    moveToNamespace(object, [manifestNamespace, namespacePlaceholder], namespace)
  const relocated = entries.map(item => ({ ...item, object: relocate(item) }))
  const distinct = [...new Map(relocated.map(item => [keyOf(item.object), item])).values()]
  const all = distinct.map(({ object }) => object)
  return {
    namespace,
    objects: installedKinds.flatMap(kind => distinct.filter(({ object }) => hasKindIn([kind])(object))),
    grants: options.rbac === undefined ? undefined : findOperatorGrants(rbac.map(relocate), all.filter(hasKindIn(workloadKinds))),
    env: Object.fromEntries([...(project.variables ?? []), ...all.flatMap(namespaceVariablesOf)].map(name => [name, namespace])),
    skipped: all.filter(object => !hasKindIn(installedKinds)(object)).map(kindAndName)
  }
}

export const kindAndName = ({ kind, metadata }: KubernetesObject): string => `${kind} ${metadata.name}`

const keyOf = (object: KubernetesObject): string => `${kindAndName(object)} ${object.metadata.namespace} ${isCustomResource(object)}`

function readOption(
  option: keyof typeof expectedKinds,
  manifests: Manifests | undefined,
  cache: Map<string, readonly ManifestFile[]>
): SourcedObject[] {
  const list = [manifests ?? []].flat()
  const entries = list.flatMap((item): readonly SourcedObject[] => {
    if (typeof item !== 'string') return [{ source: option, object: toManifest(option, item) }]
    const files = cache.get(item) ?? readManifestFiles(option, item, applyKustomization)
    cache.set(item, files)
    return files.flatMap(({ path, objects }) => objects.map(object => ({ source: `${option}: ${path}`, object })))
  })
  for (const item of entries) validateObject(item)
  const { kinds, text } = expectedKinds[option]
  // An empty `rbac` list is also an error, because the program would have no permissions at all.
  if ((list.length > 0 || (option === 'rbac' && manifests !== undefined)) && !entries.some(({ object }) => hasKindIn(kinds)(object)))
    throw new Error(`${option}: there is no ${text} in ${list.filter(item => typeof item === 'string').join(', ') || 'the given objects'}`)
  return entries
}

function validateObject({ source, object }: SourcedObject): void {
  const kind = [...installedKinds, ...workloadKinds].find(known => known.toLowerCase() === object.kind.toLowerCase())
  if (kind === undefined || isCustomResource(object)) return
  // Otherwise the object would be skipped silently, like any kind that is not installed.
  if (kind !== object.kind) throw new Error(`${source}: unknown kind ${object.kind}: did you mean ${kind}?`)
  if (typeof object.metadata.name !== 'string') throw new Error(`${source}: a ${kind} has no metadata.name`)
  for (const field of ['subjects', 'webhooks']) {
    const list = object[field] ?? []
    if (!Array.isArray(list) || !list.every(isMap)) throw new Error(`${source}: ${kindAndName(object)}: ${field} must be a list of objects`)
  }
}

/** Returns the namespace in which the manifests place the operator. */
function namespaceIn(objects: readonly KubernetesObject[]): string | undefined {
  const ofKinds = (kinds: readonly string[]) => objects.filter(hasKindIn(kinds)).map(({ metadata }) => metadata.namespace)
  const ofSubjects = objects.flatMap(subjectsOf).map(({ namespace }) => namespace)
  return [...ofKinds(workloadKinds), ...ofKinds(['ServiceAccount']), ...ofSubjects, ...ofKinds(['Role'])].find(Boolean)
}

interface Project {
  readonly namespace?: string
  readonly webhooks?: string
  readonly variables?: readonly string[]
}

/** Returns the settings that `make deploy` would add, if one of the paths is inside a kubebuilder project's `config`. */
function findKubebuilderProject(manifests: readonly (string | KubernetesObject)[]): Project {
  const ancestors = (path: string, depth: number): readonly string[] =>
    depth === 0 ? [] : [dirname(path), ...ancestors(dirname(path), depth - 1)]
  const folders = manifests.flatMap(item => (typeof item === 'string' ? ancestors(resolve(item), configDepthMax) : []))
  const config = folders.find(folder => basename(folder) === 'config')
  if (config === undefined) return {}
  const path = join(config, 'default', 'kustomization.yaml')
  const [deployed] = tryReadDocuments(path)
  const listed = [deployed?.resources ?? [], deployed?.bases ?? []].flat().map(item => resolve(dirname(path), String(item)))
  const candidates = (deployed === undefined ? [join(config, 'webhook')] : listed).filter(folder => basename(folder) === 'webhook')
  const webhooks = candidates.find(folder => existsSync(join(folder, 'manifests.yaml')))
  const manager = folders.slice(0, folders.indexOf(config) + 1).flatMap(folder => tryReadDocuments(join(folder, 'manager', 'manager.yaml')))
  // The user did not name manager.yaml, so its WATCH_NAMESPACE must not narrow what the operator watches.
  const variables = manager.flatMap(namespaceVariablesOf).filter(name => !/WATCH/.test(name))
  return { variables, ...(deployed?.namespace && { namespace: deployed.namespace }), ...(webhooks !== undefined && { webhooks }) }
}

/** The user did not name this file, so it may be missing or be a template. */
function tryReadDocuments(path: string): readonly KubernetesObject[] {
  try {
    return readYamlFile(path)
  } catch {
    return []
  }
}

interface Container {
  readonly env?: readonly { readonly name: string; readonly valueFrom?: { readonly fieldRef?: { readonly fieldPath?: string } } }[]
}

function namespaceVariablesOf(object: KubernetesObject): readonly string[] {
  const containers: readonly Container[] = hasKindIn(workloadKinds)(object) ? (object.spec?.template?.spec?.containers ?? []) : []
  const variables = containers.flatMap(({ env }) => env ?? [])
  return variables.filter(({ valueFrom }) => valueFrom?.fieldRef?.fieldPath === 'metadata.namespace').map(({ name }) => name)
}
