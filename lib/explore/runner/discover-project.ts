// Finds the samples and manifests of a kubebuilder or operator-sdk project, for a command that names no steps.
//
// An option that the user has set replaces the project's objects of those kinds. Every choice is reported.

import { existsSync } from 'node:fs'
import { basename, dirname, join, sep } from 'node:path'
import { groupByFile, type ManifestFile } from '../../manifests/index.js'
import { ManifestReader } from '../../manifests/node/index.js'
import {
  bindingKinds,
  findDefaultOverlay,
  findKubebuilderProject,
  hasKindIn,
  type InstallOptions,
  type KubernetesObject,
  moveToNamespace,
  placeholderRoleNamespaces,
  readInstallation,
  roleKinds,
  sharedReader,
  webhookKinds,
  workloadKinds
} from '../../testing/index.js'
import { discoverSamples, type Notify } from './discover-samples.js'
import { RejectedStepError } from './explore-error.js'
import { type ExploreStep, stepPathsIn } from './read-workload.js'

type Project = Pick<InstallOptions, 'crds' | 'rbac' | 'webhooks'> & { readonly steps: readonly ExploreStep[] }

const isCrd = hasKindIn(['CustomResourceDefinition'])
const isRbac = hasKindIn([...roleKinds, ...bindingKinds])
const isWebhook = hasKindIn(webhookKinds)
const isWorkload = hasKindIn(workloadKinds)
/** The files that operator-sdk scaffolded in `deploy` before its version 1. */
const scaffoldedPattern = /^(operator|service_account|rbac|(cluster_)?role(_binding)?)\.yaml$/
const namespacePlaceholders = ['system', 'REPLACE_NAMESPACE']

export const isProject = (root: string): boolean =>
  ['config/samples', 'config/crd', 'config/crds', 'deploy/crds', 'deploy/operator.yaml'].some(path => existsSync(join(root, path)))

export function discoverProject(
  root: string,
  options: InstallOptions,
  notify: Notify,
  reader = new ManifestReader({ onNotice: notify })
): Project {
  const config = readConfig(join(root, 'config'), reader)
  const files = config.length > 0 ? config : readDeploy(join(root, 'deploy'), reader)
  const all = files.flatMap(({ objects }) => objects)
  const ownNamespace = all.find(isWorkload)?.metadata.namespace
  const namespace = ownNamespace === undefined || namespacePlaceholders.includes(ownNamespace) ? 'default' : ownNamespace
  const from = [...namespacePlaceholders, ...placeholderRoleNamespaces(all)]
  const objects = all.map(object => moveToNamespace(object, from, namespace))
  const take = (label: string, isWanted: (object: KubernetesObject) => boolean): KubernetesObject[] => {
    const folders = new Set(files.filter(file => file.objects.some(isWanted)).map(({ path }) => dirname(path)))
    if (folders.size > 0) notify(`Using the ${label} in ${[...folders].join(', ')}.`)
    return objects.filter(isWanted)
  }
  const named = readInstallation({ ...options, webhooks: options.webhooks ?? [], deployment: false, [sharedReader]: reader })
  const crds = [options.crds ?? take('CRDs', isCrd)].flat()
  const rbac = [options.rbac ?? take('roles', isRbac)].flat()
  const needsWebhooks = options.env?.ENABLE_WEBHOOKS !== 'false' && !named.objects.some(({ object }) => isWebhook(object))
  const webhooks = options.webhooks ?? (needsWebhooks ? take('webhooks', isWebhook) : [])
  if (rbac.length === 0) notify('The project has no roles, so the operator has full access.')
  // These objects come first, so that the user's objects of the same name replace them.
  const hasWorkload = named.skipped.some(text => workloadKinds.some(kind => text.startsWith(`${kind} `)))
  const rest = hasWorkload ? [] : objects.filter(object => !isCrd(object) && !isRbac(object) && !isWebhook(object))
  const manifests = {
    ...(crds.length > 0 && { crds: [...rest, ...crds] }),
    ...(rbac.length > 0 && { rbac: crds.length > 0 ? rbac : [...rest, ...rbac] }),
    webhooks
  }
  const definitions = readInstallation({ ...manifests, [sharedReader]: reader })
    .objects.map(({ object }) => object)
    .filter(isCrd)
  return { ...manifests, steps: discoverSamples(root, definitions, notify, reader) }
}

/** Takes back the choice of kabuki that caused the error. It returns undefined if there is none. */
export function reviseProject(project: Project, options: InstallOptions, error: unknown, notify: Notify): Project | undefined {
  if (!(error instanceof RejectedStepError)) return undefined
  if (error.lacksWebhookServer) {
    if (options.webhooks !== undefined || [project.webhooks ?? []].flat().length === 0) return undefined
    notify(
      "The operator does not serve the project's webhooks with the certificate in {dir}, so kabuki goes on without them. A finding may then need a spec that they would reject or change.",
      'the webhooks'
    )
    return { ...project, webhooks: [] }
  }
  const steps = project.steps.filter(step => typeof step === 'string' || step.name !== error.step)
  if (steps.length === 0 || steps.length === project.steps.length || error.refusal.includes('webhook')) return undefined
  notify(`Skipped the sample ${error.step}, because the API rejects it: ${error.refusal}`, `the sample ${error.step}`)
  return { ...project, steps }
}

/** Reads the default overlay, and the usual folders that it does not include. */
function readConfig(config: string, reader: ManifestReader): readonly ManifestFile[] {
  const overlay = findDefaultOverlay(config)
  const deployed = overlay === undefined ? [] : groupByFile(reader.tryRead(overlay))
  const { webhooks } = findKubebuilderProject([join(config, 'default')])
  const hasOwnWorkload = deployed.some(({ objects }) => objects.some(isWorkload))
  const folders = ['crd', 'crds', 'rbac', ...(hasOwnWorkload ? [] : ['manager']), ...(webhooks === undefined ? [] : ['webhook'])]
  const omitted = folders.map(name => join(config, name)).filter(folder => !deployed.some(({ path }) => path.startsWith(folder + sep)))
  return [...omitted.flatMap(folder => groupByFile(reader.tryRead(folder))), ...deployed]
}

/** Projects keep alternative installations next to the scaffolded files, so other files only add what those lack. */
function readDeploy(deploy: string, reader: ManifestReader): readonly ManifestFile[] {
  const files = [deploy, join(deploy, 'crds')].flatMap(stepPathsIn).flatMap(path => groupByFile(reader.tryRead(path)))
  const scaffolded = files.filter(({ path }) => scaffoldedPattern.test(basename(path)))
  const hasWorkload = scaffolded.some(({ objects }) => objects.some(isWorkload))
  const others = files.filter(file => !scaffolded.includes(file))
  const isAlternative = ({ objects }: ManifestFile): boolean => hasWorkload && objects.some(isWorkload)
  return [...others.map(file => (isAlternative(file) ? { ...file, objects: file.objects.filter(isCrd) } : file)), ...scaffolded]
}
