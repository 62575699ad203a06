// Detects pods that restart, and data that is recreated, when the new version of the operator takes over. Anything else may be replaced,
// since that is how an operator migrates its children.

import { firstNames } from '../../../runtime/std/index.js'
import { didIt } from '../harm.js'
import { idOf, type Oracle, type StepContext, type Symptom } from '../oracle.js'

const data = /^(PersistentVolumeClaim|Secret) /
const workloads = ['deployments', 'statefulsets', 'daemonsets', 'replicasets']
const pathsMax = 3

export const upgrade: Oracle = context => {
  const { reading, step, phase } = context
  const ended = reading.endedIn(phase)
  return [...reading.state(step)].flatMap(([key, { objects }]): Symptom[] => {
    if (!reading.state(phase).has(key)) return []
    const life = ended.find(one => one.key === key && one.born?.phase !== phase)
    const symptom = (what: string, title: string, line: string, write = life?.deletion): Symptom[] => [
      { oracle: 'upgrade', id: idOf(what, key), rank: 'effect', title, line, mayHeal: false, harm: () => didIt(reading, write) }
    ]
    if (data.test(key) && life !== undefined) return symptom('deleted', `${key} is deleted and recreated`, `${key} loses its contents`)
    if (!key.startsWith('Pod ') || objects.some(({ metadata }) => metadata.ownerReferences?.some(({ kind }) => kind === 'Job'))) return []
    const paths = changedPaths(context, key)
    // A new image restarts a container without replacing its pod.
    if (life === undefined && !paths.some(path => path.endsWith('.image'))) return []
    const rollout = phase.requests.find(({ changed, resource }) => changed && workloads.includes(resource))
    const how = paths.length === 0 ? 'is replaced by an equal pod' : `changes in ${firstNames(paths, pathsMax)}`
    return symptom('restarted', `${key} is restarted`, `${key} ${how}`, life?.deletion ?? rollout)
  })
}

/**
 * Returns the paths of the fields that the new operator version changed. New addresses and uids do not count, because
 * they are normalized to the key of their object.
 */
function changedPaths({ reading, step, phase }: StepContext, key: string): string[] {
  const [before, after] = [step, phase].map(one => reading.state(one).get(key)?.fields)
  return [...new Set([...(before?.keys() ?? []), ...(after?.keys() ?? [])])].filter(path => before?.get(path) !== after?.get(path))
}
