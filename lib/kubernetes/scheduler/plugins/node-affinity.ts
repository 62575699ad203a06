// The NodeAffinity plugin applies a pod's `spec.nodeSelector` and its required and preferred node affinity. The
// `addedAffinity` argument adds terms to every pod.

import type { NodeSelectorRequirement, NodeSelectorTerm } from '../../kinds/index.js'
import type { ConfigReader } from '../../object/index.js'
import {
  compileRequired,
  compileTerm,
  matchesRequired,
  matchesTerm,
  type RequiredNodeAffinity
} from '../framework/node-selector.js'
import {
  becameFit,
  type FilterStart,
  type NodeFilter,
  normalizeByMax,
  type Plugin,
  rejection
} from '../framework/plugin.js'
import type { PodInfo } from '../framework/pod-info.js'

const mismatch = rejection("node(s) didn't match Pod's node affinity/selector", false)
const conflict = rejection('pod affinity terms conflict', false)

const enforcedMismatch = rejection("node(s) didn't match scheduler-enforced node affinity", false)

/** Node affinity that applies to every pod in addition to its own. */
interface AddedAffinity {
  readonly required: RequiredNodeAffinity | undefined
  readonly preferred: PodInfo['preferredNodes']
}

const createPlugin = (added: AddedAffinity): Plugin => ({
  name: 'NodeAffinity',
  isLocal: true,
  weight: 2,
  filter: (pod): FilterStart | undefined => {
    const required = pod.nodeAffinity
    if (required === undefined && added.required === undefined) return undefined
    const only = namedNodes(pod)
    if (only?.size === 0) return { rejected: conflict }
    const filter: NodeFilter = ({ facts }) => {
      if (added.required !== undefined && !matchesRequired(added.required, facts)) return enforcedMismatch
      return required === undefined || matchesRequired(required, facts) ? undefined : mismatch
    }
    return only === undefined ? { filter } : { filter, only }
  },
  score: pod => {
    const preferred = added.preferred.length === 0 ? pod.preferredNodes : [...added.preferred, ...pod.preferredNodes]
    if (preferred.length === 0) return undefined
    return {
      score: ({ facts }) => {
        let sum = 0
        for (const { term, weight } of preferred) if (matchesTerm(term, facts)) sum += weight
        return sum
      },
      normalize: scores => normalizeByMax(scores, false)
    }
  },
  helpedBy: (event, { nodeAffinity: required }) =>
    becameFit(event, facts =>
      [required, added.required].every(affinity => affinity === undefined || matchesRequired(affinity, facts))
    ),
  configured: args => createPlugin(parseAddedAffinity(args))
})

export const nodeAffinity = createPlugin({ required: undefined, preferred: [] })

function parseAddedAffinity(args: ConfigReader): AddedAffinity {
  const affinity = args.map('addedAffinity')
  const required = affinity.map('requiredDuringSchedulingIgnoredDuringExecution')
  const terms = required.maps('nodeSelectorTerms').map(parseTerm)
  required.end()
  const preferred = affinity.maps('preferredDuringSchedulingIgnoredDuringExecution').flatMap(fields => {
    const weight = fields.whole('weight', 1, { min: 1, max: 100 })
    const term = compileTerm(parseTerm(fields.map('preference')))
    fields.end()
    return term === undefined ? [] : [{ term, weight }]
  })
  affinity.end()
  return { required: compileRequired(undefined, terms.length === 0 ? undefined : terms), preferred }
}

function parseTerm(fields: ConfigReader): NodeSelectorTerm {
  const parseRequirement = (entry: ConfigReader): NodeSelectorRequirement => {
    const parsed = {
      key: entry.text('key'),
      operator: entry.text('operator', operators),
      values: entry.texts('values')
    }
    if (parsed.key === '') entry.fault('key', 'is missing')
    if (parsed.operator === '') entry.fault('operator', 'is missing')
    entry.end()
    return parsed
  }
  const term = {
    matchExpressions: fields.maps('matchExpressions').map(parseRequirement),
    matchFields: fields.maps('matchFields').map(parseRequirement)
  }
  fields.end()
  return term
}

const operators = ['In', 'NotIn', 'Exists', 'DoesNotExist', 'Gt', 'Lt']

/**
 * Returns the only nodes that need to be checked if every term names its nodes with `matchFields`, as for DaemonSet
 * pods. Otherwise returns undefined.
 */
function namedNodes({ pod }: PodInfo): Set<string> | undefined {
  const terms = pod.spec.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms
  if (terms === undefined || terms.length === 0) return undefined
  const names = new Set<string>()
  for (const term of terms) {
    const named = namesOf(term)
    if (named === undefined) return undefined
    for (const name of named) names.add(name)
  }
  return names
}

function namesOf({ matchFields = [] }: NodeSelectorTerm): Set<string> | undefined {
  let names: Set<string> | undefined
  for (const { key, operator, values = [] } of matchFields) {
    if (key !== 'metadata.name' || operator !== 'In') continue
    const valueSet = new Set(values)
    names = names === undefined ? valueSet : new Set([...names].filter(name => valueSet.has(name)))
  }
  return names
}
