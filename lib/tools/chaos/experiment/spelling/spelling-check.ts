// Makes sure that a misspelled condition does not pass. Paths and enumerations are checked against the kind's schema
// before the first step. Every other word must be confirmed by an object or a template at some time in the run.
//
// It sees the objects that the run reads anyway, and reads the store once a second while a word is unconfirmed. It
// sends no API request, so it does not change a simulated run.

import { formatSuggestions } from '../../../../faults/index.js'
import type { Resource } from '../../../../kubernetes/client/index.js'
import { names } from '../../../../kubernetes/names/index.js'
import { isMap } from '../../../../kubernetes/object/index.js'
import { matchesGlob } from '../../../../runtime/std/index.js'
import type { TracedObject } from '../../../../runtime/trace/index.js'
import type { ExperimentApiClient } from '../api-client.js'
import { awaitResult, type ExperimentHost, ExperimentRunError, type Task } from '../cluster-interface.js'
import type { ComponentSelection, ConditionItem, ItemTest, ObjectSelection } from '../expected-condition.js'
import { type Experiment, type ExperimentElement, flattenSteps, manifestsOf, placeholderNode } from '../experiment.js'
import { readStoredObjects } from '../stored-objects.js'
import { componentSchema, findKindSchema } from './kind-schemas.js'
import type { OpenWord } from './open-word.js'
import { checkPath, type KindSchema } from './path-check.js'
import { nameWord, openWordsOfSelection, type Subject, subjectsOf } from './subjects.js'
import { templatesOf } from './templates.js'

interface UnconfirmedWord extends OpenWord {
  readonly element: ExperimentElement
  /** A kind, or what `parts` names. */
  readonly holder: string
  /** This is absent for components. */
  readonly resource?: Resource
  /** The words that objects have had in its place, from which the suggestions are chosen. */
  readonly others: Set<string>
}

export interface Mistake {
  readonly text: string
  readonly isPremise: boolean
}

const readEveryMs = 1_000
const othersMax = 1_000
/** Only short words are suggested. A longer text is no name, and may be what a container printed. */
const suggestedPattern = /^\S{1,100}$/

export class SpellingCheck {
  readonly #host: ExperimentHost
  readonly #client: ExperimentApiClient
  readonly #experiment: Experiment
  /** These wait until their kind is served. */
  readonly #subjects: Set<Subject>
  readonly #unconfirmed = new Set<UnconfirmedWord>()
  /** The names of the machines, and the words of the commands, which can name what never comes to exist. */
  readonly #usedWords: Set<string>
  #observed = new WeakSet<ConditionItem>()

  constructor(host: ExperimentHost, client: ExperimentApiClient, experiment: Experiment) {
    this.#host = host
    this.#client = client
    this.#experiment = experiment
    this.#subjects = new Set(subjectsOf(experiment))
    const commands = flattenSteps(experiment.steps).flatMap(step => (step.verb === 'run' ? step.command : []))
    this.#usedWords = new Set(commands.flatMap(command => command.split(/[\s'"/]+/)))
  }

  /** Checks the conditions whose kinds are served by now. It throws an `ExperimentRunError` at the first mistake. */
  *checkSchemas(): Task<void> {
    const countBefore = this.#subjects.size
    for (const subject of this.#subjects) {
      const { of: selection } = subject
      const words =
        'parts' in selection ? wordsOfComponents(subject, selection) : yield* this.#wordsOf(subject, selection)
      if (words === undefined) continue
      this.#subjects.delete(subject)
      if (subject.allowsUnseen === true) continue
      for (const word of words.filter(word => !isKnown(word))) this.#unconfirmed.add(word)
    }
    if (this.#subjects.size < countBefore) this.#observeFile()
  }

  /** `holder` is the kind of the items, or the role or address by which they were selected. */
  observe(holder: string, items: readonly ConditionItem[]): void {
    for (const item of items as readonly TracedObject[]) {
      if (this.#unconfirmed.size === 0) return
      this.#confirm(holder, item)
      if (holder === 'Pod' || !isMap(item.spec)) continue
      for (const template of templatesOf({ ...item, kind: holder })) this.#confirm(template.kind, template)
    }
  }

  /** Reads the objects that could confirm a word from the store. */
  *readStore(): Task<void> {
    yield* this.checkSchemas()
    const resources = new Map(
      [...this.#unconfirmed].flatMap(({ resource }) => (resource ? [[resource.kind, resource]] : []))
    )
    for (const [kind, resource] of resources) {
      const changed = (yield* readStoredObjects(this.#host, resource)).filter(object => !this.#observed.has(object))
      for (const object of changed) this.#observed.add(object)
      this.observe(kind, changed)
    }
  }

  /** Follows the run until it is finished, or until every word is confirmed. */
  *run(isFinished: () => boolean): Task<boolean> {
    let dueMs = this.#host.nowMs() + readEveryMs
    for (; this.#subjects.size + this.#unconfirmed.size > 0 && !isFinished(); yield) {
      yield* this.checkSchemas()
      if (this.#host.nowMs() < dueMs) continue
      yield* this.readStore()
      dueMs = this.#host.nowMs() + readEveryMs
    }
    yield* this.readStore()
    if (this.#unconfirmed.size > 0) yield* this.#addMachineNames()
    return true
  }

  /** Returns the first word of an element that nothing has confirmed. */
  findMistake(element: ExperimentElement): Mistake | undefined {
    const found = this.#unconfirmed.values().find(word => word.element === element && !this.#usedWords.has(word.word))
    if (found === undefined) return undefined
    const { holder, word, description, knownWords = [], others, isPrivate, isPremise = false } = found
    const candidates = isPrivate === true ? [] : [...others, ...knownWords]
    const advice = candidates.length === 0 ? 'check its spelling' : formatSuggestions(word, candidates)
    return { text: `no ${holder} had ${description} during the run: ${advice}`, isPremise }
  }

  /** Returns undefined if the kind is not served yet. */
  *#wordsOf(subject: Subject, selection: ObjectSelection): Task<UnconfirmedWord[] | undefined> {
    const { element, tests } = subject
    const resource = this.#client.findResource(selection.resource)
    if (resource === undefined) return undefined
    const hasPaths = tests.some(({ target }) => target !== undefined)
    const schema = hasPaths ? yield* findKindSchema(this.#host, resource) : undefined
    const ofTests = schema === undefined ? [] : tests.flatMap(test => openWordsOfTest(schema, test))
    const words = [...openWordsOfSelection(subject, selection, resource), ...ofTests]
    const isOfNamespace = words.length === 0 && resource.namespaced && selection.namespace !== 'default'
    if (isOfNamespace) return [toUnconfirmed(nameWord(selection.namespace), element, 'Namespace', names.namespaces)]
    return words.map(word => toUnconfirmed(word, element, resource.kind, resource))
  }

  /** A manifest or a patch counts even if the API rejects it. */
  #observeFile(): void {
    this.#observed = new WeakSet()
    for (const { object } of manifestsOf(this.#experiment))
      this.observe(object.kind, [{ ...object, metadata: { namespace: 'default', ...object.metadata } }])
    for (const step of flattenSteps(this.#experiment.steps)) {
      if (step.verb !== 'patch') continue
      const { resource, namespace } = step.object
      const metadata = { ...(step.patch as Partial<TracedObject>).metadata, namespace }
      this.observe(this.#client.findResource(resource)?.kind ?? '', [{ ...step.patch, metadata }])
    }
  }

  *#addMachineNames(): Task<void> {
    const { machines } = yield* awaitResult(this.#host.topology({ pods: false, zones: false }))
    for (const { name } of machines) this.#usedWords.add(name)
  }

  #confirm(holder: string, object: TracedObject): void {
    for (const unconfirmed of this.#unconfirmed) {
      if (unconfirmed.holder !== holder) continue
      const words = unconfirmed.wordsIn(object)
      if (words.some(word => confirms(word, unconfirmed))) this.#unconfirmed.delete(unconfirmed)
      if (unconfirmed.others.size >= othersMax) continue
      for (const word of words.filter(other => suggestedPattern.test(other))) unconfirmed.others.add(word)
    }
  }
}

const isKnown = ({ word, knownWords = [], element }: UnconfirmedWord): boolean =>
  knownWords.includes(word) || ('forNode' in element && word === placeholderNode)

/** In a repeated step, any text can take the place of the node's name. */
const confirms = (seen: string, { word, element }: UnconfirmedWord): boolean =>
  seen === word || ('forNode' in element && matchesGlob(word.replaceAll(placeholderNode, '*'), seen))

const toUnconfirmed = (
  word: OpenWord,
  element: ExperimentElement,
  holder: string,
  resource?: Resource
): UnconfirmedWord => ({ ...word, element, holder, ...(resource && { resource }), others: new Set() })

function openWordsOfTest(schema: KindSchema, { target }: ItemTest): OpenWord[] {
  if (target === undefined) return []
  const { problems, openWords } = checkPath(schema, target.path.steps, target.value)
  if (problems[0] !== undefined) throw new ExperimentRunError(problems[0], target.field)
  const hideValue = (word: OpenWord): OpenWord =>
    word.word === String(target.value) ? { ...word, description: 'that value', isPrivate: true } : word
  return target.isSecret === true ? openWords.map(hideValue) : openWords
}

/** Only some components have each field. An API server, for example, never leads. */
function wordsOfComponents({ element, tests }: Subject, { parts }: ComponentSelection): UnconfirmedWord[] {
  const fields = tests.flatMap(({ target }) =>
    target?.path.steps[0]?.kind === 'field' ? target.path.steps[0].name : []
  )
  const words = [
    ...tests.flatMap(test => openWordsOfTest(componentSchema, test)),
    ...fields.map(word => ({ word, description: `the field ${word}`, wordsIn: Object.keys }))
  ]
  return words.map(word => toUnconfirmed(word, element, parts))
}
