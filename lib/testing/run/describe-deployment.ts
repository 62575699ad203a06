// Describes what a program gets from its Deployment, and what it would also have in a pod.
//
// Values are never shown, because they may be secret.

import { missingFromManifests, volumesOf } from './deployment-volumes.js'
import { canMount } from './linux-namespaces.js'
import { type OperatorDeployment, resolveVariables } from './operator-deployment.js'
import { isWithin } from './private-root.js'
import { programPodName } from './program-pod.js'
import { noMountNamespace } from './program-volumes.js'
import { kindAndName } from './read-installation.js'

const list = (label: string, names: readonly string[]): string[] =>
  names.length === 0 ? [] : [`${label}: ${names.join(', ')}.`]

export function describeDeployment(
  deployment: OperatorDeployment | undefined,
  env: Readonly<Record<string, string>> = {}
): string[] {
  if (deployment === undefined) return []
  const { workload, container, alternatives } = deployment
  const { paths, problems } = describeVolumes(deployment)
  const { values, omitted, missing } = resolveVariables(deployment, env, paths)
  return [
    `The operator runs as Pod ${workload.metadata.namespace}/${programPodName(deployment, env)} of ${kindAndName(workload)}.`,
    ...list('To use another, pass its name to --deployment', alternatives),
    ...list(`Variables from the container ${container.name}`, Object.keys(values)),
    ...list('Variables that are left out because they apply only in the container', omitted),
    ...list('The manifests have no values for these, so set them with --env', missing),
    ...list(`Volumes from the container ${container.name}`, paths),
    ...problems,
    ...list('The container has these arguments, which kabuki does not add to your command', argumentNames(deployment))
  ]
}

/** Returns the subcommand and the flags, without their values. */
function argumentNames({ container }: OperatorDeployment): string[] {
  const words = [container.args ?? []].flat().map(String)
  return words.flatMap((word, at) =>
    at === 0 && /^[a-z]+$/.test(word) ? word : (/^--?[a-z][-a-z.\d]*(?==|$)/.exec(word) ?? [])
  )
}

function describeVolumes(deployment: OperatorDeployment): { readonly paths: string[]; readonly problems: string[] } {
  const paths: string[] = []
  const problems: string[] = []
  for (const volume of volumesOf(deployment)) {
    const missing = missingFromManifests(deployment, volume)
    const subject = `The volume at ${volume.path}`
    if (volume.unsupported.length > 0)
      problems.push(`${subject} needs ${volume.unsupported.join(', ')}, which kabuki does not provide.`)
    else if (volume.sources.length === 0) continue
    else if (!canMount()) problems.push(`${subject} is missing, because ${noMountNamespace}.`)
    else if (isWithin(process.cwd(), volume.path))
      problems.push(`${subject} is missing, because it would hide the working directory.`)
    else if (missing.length > 0)
      problems.push(`${subject} lacks ${missing.join(', ')}. If the operator needs that, add it to the --crds files.`)
    else paths.push(volume.path)
  }
  return { paths, problems }
}
