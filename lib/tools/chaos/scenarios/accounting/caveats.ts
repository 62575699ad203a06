// Says in a finding if something that kabuki supplied may have caused it, instead of the manifests.

import type { DiagnosedCause } from '../../diagnosis/index.js'
import { objectName } from '../../diagnosis/index.js'
import { objectsOf } from '../application.js'
import { originOf } from '../custom-workloads.js'
import { inputsOf } from '../setup/placeholders.js'
import type { Setup } from '../setup/setup.js'

/** These depend on what a program does, and so on its configuration. */
const programCauses = [
  'liveness-probe',
  'startup-probe',
  'container-exits',
  'no-ready-pod',
  'unexplained',
  'traffic-before-listening'
]
const placementCauses = ['one-node', 'one-zone']
const placementObstacles = ['disk', 'scheduling']
/** kabuki's own class replaces any of this name. */
const builtInClass = 'storageclass/standard'
const rolloutCauses = ['rollout-stuck', 'rollout-stops-all']

/** Returns a sentence to append to the finding, or undefined if it rests only on the manifests. */
export function caveatFor(
  cause: DiagnosedCause,
  { manifests, placeholders, provisioned, settings }: Setup
): string | undefined {
  const objects = objectsOf(manifests)
  const earlierJob = placeholders.find(name => name.startsWith('job/'))
  if (cause.obstacle === 'foreign-pods' && earlierJob !== undefined)
    return `This assumes that a CronJob has left pods behind, for which the placeholder ${earlierJob} stands.`
  if (cause.text?.includes('(the program does not listen)'))
    return "This rests on a guess: kabuki assumes that the probe's command fails while the program does not listen."
  const workload = objects.find(object => objectName(object) === (cause.workload ?? cause.subject))
  const origin = workload && originOf(workload)
  if (origin !== undefined && rolloutCauses.includes(cause.id))
    return `The controller of ${origin} may roll out differently.`
  // A cause that names a probe has no workload, and any pod may be behind it.
  const inputs = (workload === undefined ? objects : [workload]).flatMap(inputsOf)
  const claims = objects.filter(object => inputs.includes(objectName(object)))
  const supplied = [...inputs, ...claims.flatMap(inputsOf)].filter(name =>
    [...placeholders, builtInClass].includes(name)
  )
  const suspects: (string | undefined)[] = []
  if (settings.host === 'threads' && (programCauses.includes(cause.id) || cause.obstacle === 'other'))
    suspects.push(supplied.find(name => /^(secret|configmap)\//.test(name)))
  if (placementCauses.includes(cause.id) || placementObstacles.includes(cause.obstacle ?? '')) {
    suspects.push(supplied.find(name => /^(persistentvolumeclaim|storageclass)\//.test(name)))
    const owner = [cause.workload ?? cause.subject, ...inputs].find(name => provisioned.includes(name))
    suspects.push(owner && `volume of ${owner}`)
  }
  const suspect = suspects.find(Boolean)
  if (suspect === builtInClass)
    return `This assumes that ${builtInClass} provides disks. If not, pass the real class under another name.`
  return suspect && `The placeholder ${suspect} may have caused this: pass the real one.`
}
