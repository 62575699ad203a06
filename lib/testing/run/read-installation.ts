// Reads an operator's manifests to find what a cluster needs when the operator runs outside it.
//
// They can be kubebuilder's `config`, a release file or `helm template` output. Bad files are reported before a cluster
// starts.

import { isCustomResource, isMap } from '../../kubernetes/object/index.js'
import { locationOf, toManifests, withoutServerFields } from '../../tools/manifests/index.js'
import { ManifestReader } from '../../tools/manifests/node/index.js'
import type { KubernetesObject } from '../client.js'
import { readPrerequisites } from '../prerequisites.js'
import {
  bindingKinds,
  hasKindIn,
  installedKinds,
  moveToNamespace,
  namespacePlaceholder,
  placeholderRoleNamespaces,
  roleKinds,
  subjectsOf,
  webhookKinds,
  workloadKinds
} from './installed-kinds.js'
import {
  findKubebuilderProject,
  type KubebuilderProject,
  readManager,
  readUnpatchedManager
} from './kubebuilder-project.js'
import {
  containersOf,
  findOperatorDeployment,
  type OperatorDeployment,
  variablesFromField,
  workloadsNamed
} from './operator-deployment.js'
import {
  completeFromProject,
  fromProject,
  type OperatorProject,
  originOf,
  type SourcedObject
} from './operator-project.js'
import { findOperatorGrants, type RoleGrant } from './operator-roles.js'

/** The key of an internal option, through which all clusters of an exploration share what was read and rendered. */
export const sharedReader = Symbol('sharedReader')

/** Paths of files, folders, kustomizations or Helm charts, or objects. */
export type Manifests = string | readonly (string | KubernetesObject)[]

export interface InstallOptions {
  /** The program's CustomResourceDefinitions. Their conversion webhooks are pointed at the program. */
  readonly crds?: Manifests
  /** The program's roles and bindings. It gets no other permissions. By default, it runs as an administrator. */
  readonly rbac?: Manifests
  /**
   * The program's webhook configurations. Default: any found in `crds` and `rbac`, or else kubebuilder's
   * `config/webhook`.
   */
  readonly webhooks?: Manifests
  /** The values files for a Helm chart among the manifests. */
  readonly values?: readonly string[]
  /** The program's namespace. Default: the one in its manifests, or else `default`. */
  readonly namespace?: string
  /**
   * Gives the program the variables and volumes of its Deployment, and creates its Pod. A name chooses among several
   * Deployments. Default: false for `run`, and true for `explore`.
   */
  readonly deployment?: boolean | string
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
  /** Undefined unless the option `deployment` is set and the manifests have one. */
  readonly deployment: OperatorDeployment | undefined
  /**
   * Whether the user chose the manifests that have the Deployment. Otherwise it must not narrow what the operator
   * watches.
   */
  readonly isDeploymentNamed: boolean
  /** Sentences that say what was taken from a project. The list is empty if none was used. */
  readonly projectChoices: readonly string[]
}

/** The options that only an exploration sets. */
export interface ProjectOptions {
  readonly [sharedReader]?: ManifestReader
  readonly [fromProject]?: OperatorProject | undefined
}

const expectedKinds = {
  crds: { kinds: ['CustomResourceDefinition'], text: 'CustomResourceDefinition' },
  rbac: { kinds: [...roleKinds, ...bindingKinds], text: 'Role, ClusterRole or binding' },
  webhooks: { kinds: webhookKinds, text: 'webhook configuration' }
}
const namespacePattern = /^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$/

/** Throws an Error that names the option and the file. */
export function readInstallation(options: InstallOptions & ProjectOptions, kubernetesVersion?: string): Installation {
  if (options.namespace !== undefined && !namespacePattern.test(options.namespace))
    throw new Error(`namespace: ${JSON.stringify(options.namespace)} is not a valid namespace name`)
  if (!['undefined', 'boolean', 'string'].includes(typeof options.deployment))
    throw new TypeError('deployment must be a boolean or a name')
  const reader =
    options[sharedReader] ??
    new ManifestReader({ namespace: options.namespace, values: [options.values ?? []].flat(), kubernetesVersion })
  const readFor = (option: keyof typeof expectedKinds) =>
    options[option] === undefined ? undefined : readOption(option, options[option], reader)
  const given = { crds: readFor('crds'), rbac: readFor('rbac'), webhooks: readFor('webhooks') }
  // ENABLE_WEBHOOKS=false tells kubebuilder's main.go not to serve webhooks.
  const servesWebhooks = given.webhooks?.length !== 0 && options.env?.ENABLE_WEBHOOKS !== 'false'
  const completed = options[fromProject] && completeFromProject(options[fromProject], given, servesWebhooks, reader)
  const { crds = [], rbac, webhooks = [] } = completed ?? given
  const chosen = [...crds, ...(rbac ?? []), ...webhooks]
  // The project's objects come first, so that the user's objects of the same name replace them.
  const entries = [...(completed?.rest ?? []), ...chosen]
  const requested = options[fromProject]?.isImplicit ? chosen : entries
  for (const item of requested) validateObject(item)
  const isDeploymentNamed = requested.some(({ object }) => isWorkload(object))
  if (options[sharedReader] === undefined) reader.rejectUnusedValues()
  const project = findKubebuilderProject([options.rbac ?? [], options.crds ?? []].flat())
  if (servesWebhooks && !entries.some(({ object }) => hasKindIn(webhookKinds)(object)))
    entries.push(...readOption('webhooks', project.webhooks, reader))
  const name = typeof options.deployment === 'string' ? options.deployment : undefined
  const named = name === undefined ? [] : workloadsNamed(entries.map(({ object }) => object).filter(isWorkload), name)
  const isCandidate = (object: KubernetesObject): boolean =>
    name === undefined || !isWorkload(object) || named.some(({ metadata }) => metadata.name === object.metadata.name)
  const manifestNamespace = namespaceIn(entries.map(({ object }) => object).filter(isCandidate))
  const namespace =
    options.namespace ??
    (manifestNamespace === namespacePlaceholder ? project.namespace : undefined) ??
    manifestNamespace ??
    'default'
  const from = [
    manifestNamespace,
    namespacePlaceholder,
    ...placeholderRoleNamespaces((rbac ?? []).map(({ object }) => object))
  ]
  const relocate = ({ object }: SourcedObject): KubernetesObject => moveToNamespace(object, from, namespace)
  const relocated = entries.map(item => ({ ...item, object: relocate(item) }))
  const distinct = [...new Map(relocated.map(item => [keyOf(item.object), item])).values()]
  const all = distinct.map(({ object }) => object)
  const unnamed = options.deployment && !all.some(isWorkload) ? readManager(project, reader) : []
  const manager = unnamed.map(object => moveToNamespace(object, [object.metadata.namespace], namespace))
  const found = options.deployment ? findOperatorDeployment([...all, ...manager], name) : undefined
  const deployment = found && {
    ...found,
    workload: moveToNamespace(found.workload, [found.workload.metadata.namespace], namespace)
  }
  return {
    namespace,
    deployment,
    isDeploymentNamed,
    projectChoices: completed?.choices ?? [],
    objects: installedKinds.flatMap(kind => distinct.filter(({ object }) => hasKindIn([kind])(object))),
    grants: rbac && findOperatorGrants(rbac.map(relocate), all.filter(isWorkload).filter(isCandidate)),
    env: Object.fromEntries(
      namespaceVariables(all, project, deployment, isDeploymentNamed).map(variable => [variable, namespace])
    ),
    skipped: all.filter(object => !hasKindIn(installedKinds)(object)).map(kindAndName)
  }
}

export const kindAndName = ({ kind, metadata }: KubernetesObject): string => `${kind} ${metadata.name}`

const isWorkload = hasKindIn(workloadKinds)

const keyOf = (object: KubernetesObject): string =>
  `${kindAndName(object)} ${object.metadata.namespace} ${isCustomResource(object)}`

function readOption(
  option: keyof typeof expectedKinds,
  manifests: Manifests | undefined,
  reader: ManifestReader
): SourcedObject[] {
  const list = [manifests ?? []].flat()
  const entries = list.flatMap((item): readonly SourcedObject[] => {
    if (typeof item !== 'string')
      return toManifests(item, { file: option }).map(manifest => ({
        source: option,
        object: withoutServerFields(manifest).object
      }))
    return readPrerequisites(option, item, reader).map(manifest => ({
      source: `${option}: ${locationOf(manifest)}`,
      object: manifest.object,
      origin: originOf(manifest, item)
    }))
  })
  for (const item of entries) validateObject(item)
  const { kinds, text } = expectedKinds[option]
  // An empty `rbac` list is also an error, because the program would have no permissions at all.
  if (
    (list.length > 0 || (option === 'rbac' && manifests !== undefined)) &&
    !entries.some(({ object }) => hasKindIn(kinds)(object))
  )
    throw new Error(
      `${option}: there is no ${text} in ${list.filter(item => typeof item === 'string').join(', ') || 'the given objects'}`
    )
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
    if (!Array.isArray(list) || !list.every(isMap))
      throw new Error(`${source}: ${kindAndName(object)}: ${field} must be a list of objects`)
  }
}

/** Returns the namespace in which the manifests place the operator. */
function namespaceIn(objects: readonly KubernetesObject[]): string | undefined {
  const ofKinds = (kinds: readonly string[]) =>
    objects.filter(hasKindIn(kinds)).map(({ metadata }) => metadata.namespace)
  const ofSubjects = objects.flatMap(subjectsOf).map(({ namespace }) => namespace)
  return [...ofKinds(workloadKinds), ...ofKinds(['ServiceAccount']), ...ofSubjects, ...ofKinds(['Role'])].find(Boolean)
}

/**
 * Returns the variables that any container sets to its namespace, unless the operator's container has another value for
 * them.
 */
function namespaceVariables(
  objects: readonly KubernetesObject[],
  project: KubebuilderProject,
  deployment: OperatorDeployment | undefined,
  isDeploymentNamed: boolean
): string[] {
  const field = 'metadata.namespace'
  const namesIn = (list: readonly KubernetesObject[]): string[] =>
    list
      .filter(isWorkload)
      .flatMap(containersOf)
      .flatMap(container => variablesFromField(container, field))
  // The WATCH_NAMESPACE of a Deployment that the user did not name must not narrow what the operator watches.
  const harmless = namesIn([...readUnpatchedManager(project), ...objects]).filter(name => !/WATCH/.test(name))
  const names = [...harmless, ...(isDeploymentNamed ? namesIn(objects) : [])]
  const others = deployment?.container.env?.filter(({ valueFrom }) => valueFrom?.fieldRef?.fieldPath !== field) ?? []
  return names.filter(name => !others.some(other => other.name === name))
}
