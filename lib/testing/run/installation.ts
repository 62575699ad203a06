// Reads an operator's manifests to find what a cluster needs when the operator runs outside it.
//
// They can be kubebuilder's `config`, a release file or `helm template` output. Bad files are reported before a cluster starts.

import { existsSync } from 'node:fs'
import { basename, dirname, join, resolve } from 'node:path'
import { isCustom, isMap } from '../../kubernetes/object/index.js'
import type { KubernetesObject } from '../client.js'
import { documentsOf, type ManifestFile, manifestFilesIn, manifestOf } from '../manifest-files.js'
import {
  bindingKinds,
  installedKinds,
  isOf,
  moved,
  namespacePlaceholder,
  roleKinds,
  subjectsOf,
  webhookKinds,
  workloadKinds
} from './kinds.js'
import { customize } from './kustomization.js'
import { type Grant, grantsIn } from './rights.js'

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
  readonly objects: readonly Sourced[]
  /** Undefined if the program runs as an administrator. */
  readonly grants: readonly Grant[] | undefined
  /** The variables that the operator's Deployment sets to its namespace. */
  readonly env: Readonly<Record<string, string>>
  /** The objects that are not installed, such as `Deployment manager`. */
  readonly skipped: readonly string[]
}

export interface Sourced {
  readonly source: string
  readonly object: KubernetesObject
}

const wanted = {
  crds: { kinds: ['CustomResourceDefinition'], text: 'CustomResourceDefinition' },
  rbac: { kinds: [...roleKinds, ...bindingKinds], text: 'Role, ClusterRole or binding' },
  webhooks: { kinds: webhookKinds, text: 'webhook configuration' }
}
const namespaceForm = /^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$/
const configDepthMax = 4 // This is deep enough for a path such as config/components/crd/bases/shops.yaml.

/** Throws an Error that names the option and the file. */
export function readInstallation(options: InstallOptions): Installation {
  if (options.namespace !== undefined && !namespaceForm.test(options.namespace))
    throw new Error(`namespace: ${JSON.stringify(options.namespace)} is not a valid namespace name`)
  const files = new Map<string, readonly ManifestFile[]>() // The same large file may be passed for all three options.
  const ofOption = (option: keyof typeof wanted): Sourced[] => readOption(option, options[option], files)
  const [crds, rbac] = [ofOption('crds'), ofOption('rbac')]
  const read = [...crds, ...rbac, ...ofOption('webhooks')]
  const project = projectAround([options.rbac ?? [], options.crds ?? []].flat())
  // ENABLE_WEBHOOKS=false tells kubebuilder's main.go not to serve webhooks.
  const mayHaveWebhooks = options.webhooks === undefined && options.env?.ENABLE_WEBHOOKS !== 'false'
  if (mayHaveWebhooks && !read.some(({ object }) => isOf(webhookKinds)(object)))
    read.push(...readOption('webhooks', project.webhooks, files))
  const written = namespaceIn(read.map(({ object }) => object))
  const namespace = options.namespace ?? (written === namespacePlaceholder ? project.namespace : undefined) ?? written ?? 'default'
  const place = ({ object }: Sourced): KubernetesObject => moved(object, [written, namespacePlaceholder], namespace)
  const placed = read.map(one => ({ ...one, object: place(one) }))
  const distinct = [...new Map(placed.map(one => [keyOf(one.object), one])).values()]
  const all = distinct.map(({ object }) => object)
  return {
    namespace,
    objects: installedKinds.flatMap(kind => distinct.filter(({ object }) => isOf([kind])(object))),
    grants: options.rbac === undefined ? undefined : grantsIn(rbac.map(place), all.filter(isOf(workloadKinds))),
    env: Object.fromEntries([...(project.variables ?? []), ...all.flatMap(namespaceVariablesOf)].map(name => [name, namespace])),
    skipped: all.filter(object => !isOf(installedKinds)(object)).map(nameOf)
  }
}

export const nameOf = ({ kind, metadata }: KubernetesObject): string => `${kind} ${metadata.name}`

const keyOf = (object: KubernetesObject): string => `${nameOf(object)} ${object.metadata.namespace} ${isCustom(object)}`

function readOption(option: keyof typeof wanted, given: Manifests | undefined, known: Map<string, readonly ManifestFile[]>): Sourced[] {
  const list = [given ?? []].flat()
  const read = list.flatMap((one): readonly Sourced[] => {
    if (typeof one !== 'string') return [{ source: option, object: manifestOf(option, one) }]
    const files = known.get(one) ?? manifestFilesIn(option, one, customize)
    known.set(one, files)
    return files.flatMap(({ path, objects }) => objects.map(object => ({ source: `${option}: ${path}`, object })))
  })
  for (const one of read) refuseMalformed(one)
  const { kinds, text } = wanted[option]
  // An empty `rbac` list is also an error, because the program would have no permissions at all.
  if ((list.length > 0 || (option === 'rbac' && given !== undefined)) && !read.some(({ object }) => isOf(kinds)(object)))
    throw new Error(`${option}: there is no ${text} in ${list.filter(one => typeof one === 'string').join(', ') || 'the given objects'}`)
  return read
}

function refuseMalformed({ source, object }: Sourced): void {
  const kind = [...installedKinds, ...workloadKinds].find(known => known.toLowerCase() === object.kind.toLowerCase())
  if (kind === undefined || isCustom(object)) return
  // Otherwise the object would be skipped silently, like any kind that is not installed.
  if (kind !== object.kind) throw new Error(`${source}: unknown kind ${object.kind}: did you mean ${kind}?`)
  if (typeof object.metadata.name !== 'string') throw new Error(`${source}: a ${kind} has no metadata.name`)
  for (const field of ['subjects', 'webhooks']) {
    const list = object[field] ?? []
    if (!Array.isArray(list) || !list.every(isMap)) throw new Error(`${source}: ${nameOf(object)}: ${field} must be a list of objects`)
  }
}

/** Returns the namespace in which the manifests place the operator. */
function namespaceIn(objects: readonly KubernetesObject[]): string | undefined {
  const ofKinds = (kinds: readonly string[]) => objects.filter(isOf(kinds)).map(({ metadata }) => metadata.namespace)
  const ofSubjects = objects.flatMap(subjectsOf).map(({ namespace }) => namespace)
  return [...ofKinds(workloadKinds), ...ofKinds(['ServiceAccount']), ...ofSubjects, ...ofKinds(['Role'])].find(Boolean)
}

interface Project {
  readonly namespace?: string
  readonly webhooks?: string
  readonly variables?: readonly string[]
}

/** Returns the settings that `make deploy` would add, if one of the paths is inside a kubebuilder project's `config`. */
function projectAround(given: readonly (string | KubernetesObject)[]): Project {
  const above = (path: string, left: number): readonly string[] => (left === 0 ? [] : [dirname(path), ...above(dirname(path), left - 1)])
  const folders = given.flatMap(one => (typeof one === 'string' ? above(resolve(one), configDepthMax) : []))
  const config = folders.find(folder => basename(folder) === 'config')
  if (config === undefined) return {}
  const path = join(config, 'default', 'kustomization.yaml')
  const [deployed] = documentsIfAny(path)
  const listed = [deployed?.resources ?? [], deployed?.bases ?? []].flat().map(one => resolve(dirname(path), String(one)))
  const candidates = (deployed === undefined ? [join(config, 'webhook')] : listed).filter(folder => basename(folder) === 'webhook')
  const webhooks = candidates.find(folder => existsSync(join(folder, 'manifests.yaml')))
  const manager = folders.slice(0, folders.indexOf(config) + 1).flatMap(folder => documentsIfAny(join(folder, 'manager', 'manager.yaml')))
  // The user did not name that file, so its WATCH_NAMESPACE must not narrow what the operator watches.
  const variables = manager.flatMap(namespaceVariablesOf).filter(name => !/WATCH/.test(name))
  return { variables, ...(deployed?.namespace && { namespace: deployed.namespace }), ...(webhooks !== undefined && { webhooks }) }
}

/** The user did not name this file, so it may be missing or be a template. */
function documentsIfAny(path: string): readonly KubernetesObject[] {
  try {
    return documentsOf(path)
  } catch {
    return []
  }
}

interface Container {
  readonly env?: readonly { readonly name: string; readonly valueFrom?: { readonly fieldRef?: { readonly fieldPath?: string } } }[]
}

function namespaceVariablesOf(object: KubernetesObject): readonly string[] {
  const containers: readonly Container[] = isOf(workloadKinds)(object) ? (object.spec?.template?.spec?.containers ?? []) : []
  const variables = containers.flatMap(({ env }) => env ?? [])
  return variables.filter(({ valueFrom }) => valueFrom?.fieldRef?.fieldPath === 'metadata.namespace').map(({ name }) => name)
}
