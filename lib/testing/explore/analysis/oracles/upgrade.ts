// Detects pods that restart, and data that is recreated, when the new version of the operator takes over. Anything else
// may be replaced, since that is how an operator migrates its children.

import { firstNames } from '../../../../runtime/std/index.js'
import { diffFields } from '../normalized-state.js'
import { describeWrite } from '../offending-write.js'
import { type Oracle, type Symptom, symptomId } from '../oracle.js'

const dataKindPattern = /^(PersistentVolumeClaim|Secret) /
const workloadResources = ['deployments', 'statefulsets', 'daemonsets', 'replicasets']
const pathsMax = 3

export const upgradeOracle: Oracle = ({ normalized, step, phase }) => {
  const deleted = normalized.deletedIn(phase)
  return [...normalized.state(step)].flatMap(([key, { objects, fields }]): Symptom[] => {
    if (!normalized.state(phase).has(key)) return []
    const lifetime = deleted.find(candidate => candidate.key === key && candidate.born?.phase !== phase)
    const symptom = (category: string, title: string, line: string, write = lifetime?.deletion): Symptom[] => [
      {
        oracle: 'upgrade',
        id: symptomId(category, key),
        rank: 'effect',
        title,
        line,
        mayHeal: false,
        harm: () => describeWrite(normalized, write)
      }
    ]
    if (dataKindPattern.test(key) && lifetime !== undefined)
      return symptom('deleted', `${key} is deleted and recreated`, `${key} loses its contents`)
    if (
      !key.startsWith('Pod ') ||
      objects.some(({ metadata }) => metadata.ownerReferences?.some(({ kind }) => kind === 'Job'))
    )
      return []
    const paths = diffFields(fields, normalized.state(phase).get(key)?.fields).map(({ path }) => path)
    // A new image restarts a container without replacing its pod.
    if (lifetime === undefined && !paths.some(path => path.endsWith('.image'))) return []
    const rollout = phase.requests.find(({ changed, resource }) => changed && workloadResources.includes(resource))
    const description = paths.length === 0 ? 'is replaced by an equal pod' : `changes in ${firstNames(paths, pathsMax)}`
    return symptom('restarted', `${key} is restarted`, `${key} ${description}`, lifetime?.deletion ?? rollout)
  })
}
