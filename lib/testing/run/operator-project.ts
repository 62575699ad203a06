// Reads a kubebuilder or operator-sdk project as it is deployed, and completes the manifests that the user named with
// it.
//
// An option that the user has set decides which objects of its kinds are used. The project decides their names,
// namespace and patches.

import { existsSync } from 'node:fs'
import { basename, dirname, join, relative, resolve, sep } from 'node:path'
import { locationOf, type Manifest } from '../../tools/manifests/index.js'
import { type ManifestReader, manifestPathsIn } from '../../tools/manifests/node/index.js'
import type { KubernetesObject } from '../client.js'
import {
  bindingKinds,
  hasKindIn,
  moveToNamespace,
  namespacePlaceholder,
  placeholderRoleNamespaces,
  roleKinds,
  webhookKinds,
  workloadKinds
} from './installed-kinds.js'
import { findDefaultOverlay, findKubebuilderProject } from './kubebuilder-project.js'

/** The key of an internal option, whose value is an OperatorProject. */
export const fromProject = Symbol('fromProject')

export interface OperatorProject {
  readonly root: string
  /**
   * Set if the user did not ask for the project. It then limits neither the operator's permissions nor what the
   * operator watches.
   */
  readonly isImplicit?: boolean
}

export interface SourcedObject {
  readonly source: string
  readonly object: KubernetesObject
  /**
   * Identifies the place in a file from which the object was built. It is absent if an overlay of the user's has built
   * it.
   */
  readonly origin?: string | undefined
}

type Entries = readonly SourcedObject[]

/** A member is undefined if its option is not set. */
export interface NamedManifests {
  readonly crds: Entries | undefined
  readonly rbac: Entries | undefined
  readonly webhooks: Entries | undefined
}

export interface CompletedManifests extends NamedManifests {
  /** The project's other objects, such as its Deployment and ConfigMaps. */
  readonly rest: Entries
  /** Sentences that say what was taken from the project. */
  readonly choices: readonly string[]
}

type Entry = Pick<SourcedObject, 'object'>

const isOfKind =
  (kinds: readonly string[]) =>
  ({ object }: Entry): boolean =>
    hasKindIn(kinds)(object)
const isCrd = isOfKind(['CustomResourceDefinition'])
const isRbac = isOfKind([...roleKinds, ...bindingKinds])
const isWebhook = isOfKind(webhookKinds)
const isWorkload = isOfKind(workloadKinds)
/** The files that operator-sdk scaffolded in `deploy` before its version 1. */
const scaffoldedPattern = /^(operator|service_account|rbac|(cluster_)?role(_binding)?)\.yaml$/
const namespacePlaceholders = [namespacePlaceholder, 'REPLACE_NAMESPACE']

/** Returns the first project with a default overlay that contains one of the paths, or else the working directory. */
export function findProjectAround(paths: readonly unknown[]): OperatorProject | undefined {
  const foldersFrom = (path: string): string[] =>
    dirname(path) === path || existsSync(join(path, '.git')) ? [path] : [path, ...foldersFrom(dirname(path))]
  const folders = [...paths, '.'].flatMap(path => (typeof path === 'string' ? foldersFrom(resolve(path)) : []))
  const root = folders.find(folder => existsSync(join(folder, 'config')) && findDefaultOverlay(join(folder, 'config')))
  return root === undefined ? undefined : { root: relative('.', root) || '.', isImplicit: true }
}

const isInside = (file: string, path: string): boolean => (resolve(file) + sep).startsWith(join(resolve(path), sep))

/** Returns undefined if the manifest's file is outside `path`, which is then an overlay. */
export function originOf({ file, line, object, base = object }: Manifest, path = file): string | undefined {
  const folder = /^kustomization\b/i.test(basename(path)) ? dirname(path) : path
  return isInside(file, folder) ? [resolve(file), line, base.kind, base.metadata.name].join() : undefined
}

/**
 * Returns undefined if the project is implicit, and the named manifests describe another operator or another way to
 * install it.
 */
export function completeFromProject(
  { root, isImplicit }: OperatorProject,
  named: NamedManifests,
  servesWebhooks: boolean,
  reader: ManifestReader
): CompletedManifests | undefined {
  const deployed = readProject(root, reader)
  const deployedForm = (entry: SourcedObject): SourcedObject | undefined =>
    deployed.find(({ origin }) => origin === entry.origin)
  const asDeployed = (entry: SourcedObject): SourcedObject => deployedForm(entry) ?? entry
  const given = [named.crds ?? [], named.rbac ?? [], named.webhooks ?? []].flat()
  const hasOtherWorkload = given.some(entry => isWorkload(entry) && deployedForm(entry) === undefined)
  if (isImplicit && (hasOtherWorkload || hasOnlyOtherCrds(given, deployed))) return undefined
  const choices = isImplicit
    ? [`Using the names, namespace and patches of ${findDefaultOverlay(join(root, 'config'))}.`]
    : []
  const take = (label: string, isWanted: (entry: Entry) => boolean): Entries | undefined => {
    const taken = deployed.filter(isWanted)
    if (taken.length === 0) return undefined
    choices.push(`Using the ${label} in ${[...new Set(taken.map(({ file }) => dirname(file)))].join(', ')}.`)
    return taken
  }
  // The overlay may add a conversion webhook, which an operator without webhooks would not serve.
  const needsServer = (entry: SourcedObject): boolean =>
    isCrd(entry) && Boolean(asDeployed(entry).object.spec?.conversion?.webhook)
  const crds =
    named.crds?.map(entry => (!servesWebhooks && needsServer(entry) ? entry : asDeployed(entry))) ?? take('CRDs', isCrd)
  // A binding that the overlay lacks refers to its role by the name in the file, so that name must stay.
  const keepsRoleNames = named.rbac?.some(entry => isOfKind(bindingKinds)(entry) && deployedForm(entry) === undefined)
  const rbac =
    named.rbac?.map(entry => (keepsRoleNames && !isWorkload(entry) ? entry : asDeployed(entry))) ??
    (isImplicit ? undefined : take('roles', isRbac))
  if (rbac === undefined && !isImplicit) choices.push('The project has no roles, so the operator has full access.')
  const webhooks =
    named.webhooks?.map(asDeployed) ??
    (servesWebhooks && !given.some(isWebhook) ? take('webhooks', isWebhook) : undefined)
  const rest = hasOtherWorkload
    ? []
    : deployed.filter(entry => !isCrd(entry) && !isWebhook(entry) && (rbac === undefined || !isRbac(entry)))
  return { crds, rbac, webhooks, rest, choices }
}

function hasOnlyOtherCrds(given: Entries, deployed: Entries): boolean {
  const namesIn = (entries: Entries) => entries.filter(isCrd).map(({ object }) => object.metadata.name)
  const [named, own] = [namesIn(given), namesIn(deployed)]
  return named.length > 0 && own.length > 0 && !named.some(name => own.includes(name))
}

function readProject(root: string, reader: ManifestReader): readonly (SourcedObject & { readonly file: string })[] {
  const config = readConfig(join(root, 'config'), reader)
  const manifests = config.length > 0 ? config : readDeploy(join(root, 'deploy'), reader)
  const ownNamespace = manifests.find(isWorkload)?.object.metadata.namespace
  const namespace =
    ownNamespace === undefined || namespacePlaceholders.includes(ownNamespace) ? 'default' : ownNamespace
  const from = [...namespacePlaceholders, ...placeholderRoleNamespaces(manifests.map(({ object }) => object))]
  return manifests.map(manifest => ({
    file: manifest.file,
    source: locationOf(manifest),
    origin: originOf(manifest),
    object: moveToNamespace(manifest.object, from, namespace)
  }))
}

/** Reads the default overlay, and the usual folders that it does not include. */
function readConfig(config: string, reader: ManifestReader): readonly Manifest[] {
  const overlay = findDefaultOverlay(config)
  const deployed = overlay === undefined ? [] : reader.tryRead(overlay)
  const { webhooks } = findKubebuilderProject([join(config, 'default')])
  const folders = [
    'crd',
    'crds',
    'rbac',
    ...(deployed.some(isWorkload) ? [] : ['manager']),
    ...(webhooks === undefined ? [] : ['webhook'])
  ]
  const omitted = folders
    .map(name => join(config, name))
    .filter(folder => !deployed.some(({ file }) => isInside(file, folder)))
  return [...omitted.flatMap(folder => reader.tryRead(folder)), ...deployed]
}

/** Projects keep alternative installations next to the scaffolded files, so other files only add what those lack. */
function readDeploy(deploy: string, reader: ManifestReader): readonly Manifest[] {
  const paths = [deploy, join(deploy, 'crds')].flatMap(folder => manifestPathsIn(folder))
  const isScaffolded = (path: string): boolean => scaffoldedPattern.test(basename(path))
  const scaffolded = paths.filter(isScaffolded).flatMap(path => reader.tryRead(path))
  const others = paths.filter(path => !isScaffolded(path)).map(path => reader.tryRead(path))
  const isAlternative = (file: readonly Manifest[]): boolean => scaffolded.some(isWorkload) && file.some(isWorkload)
  return [...others.flatMap(file => (isAlternative(file) ? file.filter(isCrd) : file)), ...scaffolded]
}
