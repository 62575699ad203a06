// Chooses the steps from a project's samples, for a command that names none, and takes back the choices that do not
// work.

import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { ManifestReader } from '../../../tools/manifests/node/index.js'
import {
  fromProject,
  hasKindIn,
  type InstallOptions,
  type ProjectOptions,
  readInstallation,
  sharedReader
} from '../../index.js'
import { discoverSamples, type Notify } from './discover-samples.js'
import { RejectedStepError } from './explore-error.js'
import type { ExploreStep } from './options-progress-and-result.js'

type Project = ProjectOptions & Pick<InstallOptions, 'webhooks'> & { readonly steps: readonly ExploreStep[] }

export const isProject = (root: string): boolean =>
  ['config/samples', 'config/crd', 'config/crds', 'deploy/crds', 'deploy/operator.yaml'].some(path =>
    existsSync(join(root, path))
  )

export function discoverProject(
  root: string,
  options: InstallOptions,
  notify: Notify,
  reader = new ManifestReader({ onNotice: notify })
): Project {
  const project = { [fromProject]: { root }, [sharedReader]: reader }
  const { objects, projectChoices } = readInstallation({ ...options, ...project })
  for (const text of projectChoices) notify(text)
  const crds = objects.map(({ object }) => object).filter(hasKindIn(['CustomResourceDefinition']))
  return { ...project, steps: discoverSamples(root, crds, notify, reader) }
}

/** Takes back the choice of kabuki that caused the error. It returns undefined if there is none. */
export function reviseProject(
  project: Project,
  options: InstallOptions,
  error: unknown,
  notify: Notify
): Project | undefined {
  if (!(error instanceof RejectedStepError)) return undefined
  if (error.lacksWebhookServer) {
    if (options.webhooks !== undefined || project.webhooks !== undefined) return undefined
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
