// Lists what the elements of an experiment select and test, and the open words of a selection.

import type { Resource } from '../../../../kubernetes/client/index.js'
import { hasHealth } from '../../../../kubernetes/health/index.js'
import type { Pod } from '../../../../kubernetes/kinds/index.js'
import { parseLabelSelector } from '../../../../kubernetes/object/index.js'
import type { TracedObject } from '../../../../runtime/trace/index.js'
import { workloadName } from '../../diagnosis/index.js'
import { selectAll } from '../api-client.js'
import type { ExperimentCondition, ObjectSelection } from '../expected-condition.js'
import { type ActionStep, type Experiment, type ExperimentElement, flattenSteps } from '../experiment.js'
import type { OpenWord } from './open-word.js'

export interface Subject extends Pick<ExperimentCondition, 'of' | 'tests'> {
  readonly element: ExperimentElement
  readonly allowsUnseen?: boolean
  /** The workloads whose pods a drain evicts. */
  readonly workloads?: readonly string[]
}

export function subjectsOf({ ready, always, steps, eventually, series }: Experiment): Subject[] {
  return [
    ...[...ready, ...always].map(element => ({ element, ...element.condition })),
    ...flattenSteps(steps).flatMap(subjectsOfStep),
    ...[...eventually, ...series].flatMap(element => ('condition' in element ? { element, ...element.condition } : []))
  ]
}

function subjectsOfStep(element: ActionStep): Subject[] {
  if ('condition' in element) return [{ element, ...element.condition }]
  if (element.verb === 'delete' && element.object.selector !== '') return [{ element, of: element.object, tests: [] }]
  if (element.verb === 'drain' && element.workloads?.length)
    return [{ element, of: selectAll('pods'), tests: [], workloads: element.workloads }]
  if (element.verb !== 'count') return []
  const { counted } = element
  if (counted.type === 'objects') return [{ element, ...counted.condition }]
  return counted.type === 'writes' ? [{ element, of: counted.selection, tests: [] }] : []
}

/** Returns the words that an object of the selected kind must have. The first one is the most likely mistake. */
export function openWordsOfSelection(
  { tests, workloads = [] }: Subject,
  { name, namespace, selector }: ObjectSelection,
  { namespaced }: Resource
): OpenWord[] {
  const isScoped = namespaced && namespace !== ''
  const scope = isScoped ? ` in the namespace ${namespace}` : ''
  const inScope = (word: OpenWord): OpenWord => ({
    ...word,
    description: word.description + scope,
    wordsIn: object => (!isScoped || object.metadata.namespace === namespace ? word.wordsIn(object) : [])
  })
  const narrowsKind = name !== undefined || selector !== '' || tests.length > 0
  return [
    ...(isScoped && narrowsKind ? [namespaceWord(namespace)] : []),
    ...(name === undefined ? [] : [inScope(nameWord(name))]),
    ...labelWords(selector).map(word => inScope({ ...word, isPremise: true })),
    ...(tests.some(({ target }) => target === undefined) ? [healthWord] : []),
    ...workloads.map(workloadWord)
  ]
}

export const nameWord = (word: string): OpenWord => ({
  word,
  description: `the name ${word}`,
  wordsIn: ({ metadata: { name } }) => (name === undefined ? [] : [name])
})

const namespaceWord = (word: string): OpenWord => ({
  word,
  description: `the namespace ${word}`,
  isPremise: true,
  wordsIn: ({ metadata: { namespace } }) => (namespace === undefined ? [] : [namespace])
})

const labelsOf = ({ metadata }: TracedObject): [string, string][] => Object.entries(metadata.labels ?? {})

function labelWords(selector: string): OpenWord[] {
  const parsed = parseLabelSelector(selector)
  return (parsed.ok ? parsed.selector.requirements : []).flatMap(({ key, operator, values }): OpenWord[] => {
    if (['exists', '!', 'gt', 'lt'].includes(operator))
      return [{ word: key, description: `the label ${key}`, wordsIn: object => labelsOf(object).map(([name]) => name) }]
    return values.map(value => ({
      word: `${key}=${value}`,
      description: `the label ${key}=${value}`,
      wordsIn: object => labelsOf(object).map(label => label.join('='))
    }))
  })
}

const healthWord: OpenWord = {
  word: 'health',
  description: 'a condition that tells its health, such as Ready',
  wordsIn: object => (hasHealth(object) ? ['health'] : [])
}

const workloadWord = (word: string): OpenWord => ({
  word,
  description: `the owner ${word}`,
  wordsIn: object => (object.metadata.name === undefined ? [] : [workloadName(object as unknown as Pod)])
})
