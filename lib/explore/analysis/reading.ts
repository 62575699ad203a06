// Normalizes a run for comparison: its states, object lifetimes and commands, with random values replaced. Results are cached.

import type { HistoryEntry } from '../../kubernetes/apiserver/index.js'
import { type ApiObject, isCustom } from '../../kubernetes/object/index.js'
import { addTo } from '../../runtime/std/index.js'
import { type NamePatterns, Names, noPatterns } from './names.js'
import { wordsFilling } from './patterns.js'
import { objectName } from './requests.js'
import { type Phase, phasesOf, type RecordedStep, type Run } from './run.js'
import { isDerived, type State, stateOf } from './state.js'

/** Describes which values are random or ignored in all runs of an exploration. The rules are learned from the fault-free runs. */
export interface Vocabulary {
  readonly names: NamePatterns
  /** Patterns for the commands that the operator runs in pods, with `*` in place of random words. */
  readonly commands: readonly string[]
  readonly ignore: readonly string[]
  /** The `key path` of each number that grows on a timer. These are ignored too. */
  readonly counters: readonly string[]
}

export const plainVocabulary: Vocabulary = { names: noPatterns, commands: [], ignore: [], counters: [] }

/** Records when one object was created and deleted, and by which requests. */
export interface Life {
  readonly key: string
  readonly kind: string
  readonly isCustom: boolean
  /** When the object was created. It is unset if the object existed before the run. */
  readonly born?: { readonly phase: Phase; readonly revision: number }
  ended?: { readonly phase: Phase; readonly revision: number }
  /** The requests that created and deleted the object, if the operator sent them. */
  readonly creation?: HistoryEntry | undefined
  deletion?: HistoryEntry | undefined
  /** True if the object was created for an owner that was already deleted or terminating, so it will be garbage collected. */
  readonly isDoomed: boolean
}

/** Counts how often one command ran. Pods whose names differ only in a generated part are counted together. */
export interface Executions {
  readonly pods: number
  /** The number of executions per pod, rounded up. */
  readonly times: number
}

export class Reading {
  readonly run: Run
  readonly names: Names
  /** The lifetime of each object, keyed by uid. */
  readonly lives = new Map<string, Life>()
  readonly #vocabulary: Vocabulary
  readonly #writers = new Map<number, HistoryEntry>()
  readonly #commands = new Map<Phase, ReadonlyMap<string, Executions>>()
  readonly #states = new Map<Phase, State>()

  constructor(run: Run, vocabulary: Vocabulary) {
    const phases = phasesOf(run)
    const forms = phases.flatMap(({ changes }) => changes.map(({ object }) => object))
    this.run = run
    this.names = new Names([...(run.secrets ?? []), ...forms], vocabulary.names)
    this.#vocabulary = vocabulary
    for (const request of phases.flatMap(({ requests }) => requests))
      for (const { revision } of request.changes) this.#writers.set(revision, request)
    const going = new Set<string>()
    for (const phase of phases) this.#follow(phase, going)
  }

  state(phase: Phase): State {
    const { ignore, counters } = this.#vocabulary
    const isIgnored = ignore.length + counters.length === 0 ? undefined : (text: string) => this.#isIgnored(text)
    const state = this.#states.get(phase) ?? stateOf(phase.objects, this.names, isIgnored)
    this.#states.set(phase, state)
    return state
  }

  /** Returns the state at the end of the previous step, or undefined for the first step. */
  stateBefore(step: RecordedStep): State | undefined {
    const previous = this.run.steps[this.run.steps.indexOf(step) - 1]
    return previous && this.state(previous)
  }

  /** Returns the operator's request that produced this revision. */
  writerOf(revision: number): HistoryEntry | undefined {
    return this.#writers.get(revision)
  }

  lifeOf({ metadata }: ApiObject): Life | undefined {
    return this.lives.get(metadata.uid ?? '')
  }

  endedIn(phase: Phase): Life[] {
    return [...this.lives.values()].filter(({ ended }) => ended?.phase === phase)
  }

  /** Returns the user's custom objects that the step deleted and the operator then recreated. */
  revivedIn(phase: Phase): Life[] {
    const deleted = this.endedIn(phase).filter(({ isCustom, born, creation }) => isCustom && born !== undefined && creation === undefined)
    const made = [...this.lives.values()].filter(({ born, creation }) => born?.phase === phase && creation !== undefined)
    return made.filter(({ key, ended }) => ended?.phase !== phase && deleted.some(life => life.key === key && !key.includes('*')))
  }

  /** Counts the commands that the operator ran in pods during the phase. The keys look like `exec default/web-0: reload`. */
  commands(phase: Phase): ReadonlyMap<string, Executions> {
    const known = this.#commands.get(phase)
    if (known !== undefined) return known
    const { names } = this
    const everybody = new Set(this.lives.keys())
    const pods = new Map<string, string[]>()
    for (const { namespace, name, command = [] } of phase.commands) {
      const text = `exec ${names.name(namespace)}/${names.name(name)}: ${names.text(names.withoutSecrets(command.join(' ')), everybody)}`
      const plain = this.#vocabulary.commands.find(pattern => wordsFilling(pattern, text) !== undefined) ?? text
      if (!this.#isIgnored(plain)) addTo(pods, plain, name)
    }
    const commands = new Map(
      [...pods].map(([text, all]) => [text, { pods: new Set(all).size, times: Math.ceil(all.length / new Set(all).size) }])
    )
    this.#commands.set(phase, commands)
    return commands
  }

  /** Formats a request as, for example, `update configmaps default/web`. */
  textOf({ verb, resource, subresource, namespace, name }: HistoryEntry): string {
    return `${verb} ${resource}${subresource && `/${subresource}`} ${this.names.name(objectName(namespace, name))}`.trim()
  }

  #isIgnored(text: string): boolean {
    const { ignore, counters } = this.#vocabulary
    return counters.includes(text) || ignore.some(pattern => containsPattern(text, pattern))
  }

  #follow(phase: Phase, going: Set<string>): void {
    for (const { type, revision, object } of phase.changes) {
      const { uid = '', ownerReferences = [], deletionTimestamp } = object.metadata
      const writer = this.writerOf(revision)
      const isDoomed = type === 'created' && ownerReferences.length > 0 && ownerReferences.every(owner => going.has(owner.uid))
      if (isDoomed || type === 'deleted' || deletionTimestamp !== undefined) going.add(uid)
      let life = this.lives.get(uid)
      if (life === undefined) {
        const key = this.names.key(object)
        if (isDerived(object, this.names) || this.#isIgnored(key)) continue
        const birth = type === 'created' && { born: { phase, revision }, creation: writer }
        life = { key, kind: object.kind, isCustom: isCustom(object), isDoomed, ...birth }
        this.lives.set(uid, life)
      }
      if (writer?.verb.startsWith('delete')) life.deletion ??= writer
      if (type === 'deleted') life.ended = { phase, revision }
    }
  }
}

/** Returns whether the pattern occurs in the text. `*` matches any characters, including slashes. */
function containsPattern(text: string, pattern: string): boolean {
  let at = 0
  for (const part of pattern.split('*')) {
    const found = text.indexOf(part, at)
    if (found < 0) return false
    at = found + part.length
  }
  return true
}
