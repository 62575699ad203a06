// Normalizes a run for comparison: its states, object lifetimes and commands, with random values replaced. Results are
// cached.

import type { HistoryEntry } from '../../../kubernetes/apiserver/index.js'
import { type ApiObject, isCustomResource } from '../../../kubernetes/object/index.js'
import { memoizeByObject } from '../../../runtime/std/index.js'
import { NameNormalizer, type NamePatterns, noNamePatterns } from './name-normalizer.js'
import { changedFieldsOf, isDerived, type NormalizedState, normalizeState } from './normalized-state.js'
import { phasesOf, type RecordedRun, type RecordedStep, type RunPhase, type StoreChange } from './recorded-run.js'
import { namespacedName } from './request-classification.js'
import { largestTickOf } from './schedule.js'
import { matchWildcards } from './wildcard-patterns.js'

/**
 * Describes which values are random or ignored in all runs of an exploration. The rules are learned from the fault-free
 * runs.
 */
export interface NormalizationRules {
  readonly names: NamePatterns
  /** Patterns for the commands that the operator runs in pods, with `*` in place of random words. */
  readonly commands: readonly string[]
  readonly ignore: readonly string[]
  /** The fields and objects that keep changing without a fault. These are ignored too. */
  readonly changing: readonly string[]
}

export const emptyNormalizationRules: NormalizationRules = {
  names: noNamePatterns,
  commands: [],
  ignore: [],
  changing: []
}

/** Records when one object was created and deleted, and by which requests. */
export interface ObjectLifetime {
  readonly key: string
  readonly kind: string
  readonly isCustom: boolean
  /** When the object was created. It is unset if the object existed before the run. */
  readonly born?: { readonly phase: RunPhase; readonly revision: number }
  ended?: { readonly phase: RunPhase; readonly revision: number }
  /** The requests that created and deleted the object, if the operator sent them. */
  readonly creation?: HistoryEntry | undefined
  deletion?: HistoryEntry | undefined
  /**
   * True if all of the object's owners were already deleted or terminating when it was created, so it will be garbage
   * collected.
   */
  readonly isDoomed: boolean
}

/** Counts how often one command ran. Pods whose names differ only in a generated part are counted together. */
export interface CommandCounts {
  readonly pods: number
  /** The number of executions per pod, rounded up. */
  readonly times: number
}

export class NormalizedRun {
  readonly run: RecordedRun
  readonly names: NameNormalizer
  /** The lifetime of each object, keyed by uid. */
  readonly lifetimes = new Map<string, ObjectLifetime>()
  readonly #rules: NormalizationRules
  readonly #changing: readonly string[]
  readonly #requestsByRevision = new Map<number, HistoryEntry>()

  constructor(run: RecordedRun, rules: NormalizationRules) {
    const phases = phasesOf(run)
    const objectVersions = phases.flatMap(({ changes }) => changes.map(({ object }) => object))
    this.run = run
    this.names = new NameNormalizer(
      [...(run.secrets ?? []), ...(run.programObjects ?? []), ...objectVersions],
      rules.names,
      run.schedule?.keys
    )
    this.#rules = rules
    this.#changing = [...rules.changing, ...(run.schedule?.fields ?? [])]
    for (const request of phases.flatMap(({ requests }) => requests))
      for (const { revision } of request.changes) this.#requestsByRevision.set(revision, request)
    const terminatingUids = new Set<string>()
    for (const phase of phases) this.#trackLifetimes(phase, terminatingUids)
  }

  readonly state = memoizeByObject((phase: RunPhase): NormalizedState => {
    const isIgnored =
      this.#rules.ignore.length + this.#changing.length === 0 ? undefined : (text: string) => this.#isIgnored(text)
    return this.#withOneTick(normalizeState(phase.objects, this.names, isIgnored))
  })

  /** Returns the state at the end of the previous step, or undefined for the first step. */
  stateBefore(step: RecordedStep): NormalizedState | undefined {
    const previous = this.run.steps[this.run.steps.indexOf(step) - 1]
    return previous && this.state(previous)
  }

  /** Returns the operator's request that produced this revision. */
  requestAtRevision(revision: number): HistoryEntry | undefined {
    return this.#requestsByRevision.get(revision)
  }

  /** Returns the operator's request that made the change, unless the user ignores all that it changed. */
  unignoredWriteOf(change: StoreChange): HistoryEntry | undefined {
    const write = this.requestAtRevision(change.revision)
    if (write === undefined || this.#rules.ignore.length === 0) return write
    const changed = changedFieldsOf(change, String).map(({ path }) => path)
    const paths = changed.length > 0 ? changed : [`.${write.subresource}`]
    return paths.every(path => this.isIgnoredByUser(`${this.names.key(change.object)} ${path}`)) ? undefined : write
  }

  isIgnoredByUser(text: string): boolean {
    return this.#rules.ignore.some(pattern => containsPattern(text, pattern))
  }

  lifetimeOf({ metadata }: ApiObject): ObjectLifetime | undefined {
    return this.lifetimes.get(metadata.uid ?? '')
  }

  /** Returns the keys of the existing objects that the operator changed. */
  updatedKeys({ changes }: RunPhase): string[] {
    return changes.flatMap(({ type, revision, object }) =>
      type !== 'created' && this.requestAtRevision(revision) ? this.names.key(object) : []
    )
  }

  deletedIn(phase: RunPhase): ObjectLifetime[] {
    return [...this.lifetimes.values()].filter(({ ended, key }) => ended?.phase === phase && !this.isScheduled(key))
  }

  /** Returns the user's custom objects that the step deleted and the operator then recreated. */
  recreatedIn(phase: RunPhase): ObjectLifetime[] {
    const deleted = this.deletedIn(phase).filter(
      ({ isCustom, born, creation }) => isCustom && born !== undefined && creation === undefined
    )
    const createdByOperator = [...this.lifetimes.values()].filter(
      ({ born, creation }) => born?.phase === phase && creation !== undefined
    )
    return createdByOperator.filter(
      ({ key, ended }) => ended?.phase !== phase && deleted.some(lifetime => lifetime.key === key && !key.includes('*'))
    )
  }

  /**
   * Counts the commands that the operator ran in pods during the phase. The keys look like
   * `exec default/web-0: reload`.
   */
  readonly commands = memoizeByObject((phase: RunPhase): ReadonlyMap<string, CommandCounts> => {
    const { names } = this
    const allUids = new Set(this.lifetimes.keys())
    const pods = new Map<string, string[]>()
    for (const { namespace, name, command = [] } of phase.commands) {
      const text = `exec ${names.normalizeName(namespace)}/${names.normalizeName(name)}: ${names.normalizeText(names.withoutSecrets(command.join(' ')), allUids)}`
      const normalizedText = this.#rules.commands.find(pattern => matchWildcards(pattern, text) !== undefined) ?? text
      if (!this.#isIgnored(normalizedText)) pods.getOrInsert(normalizedText, []).push(name)
    }
    return new Map(
      [...pods].map(([text, podNames]) => [
        text,
        { pods: new Set(podNames).size, times: Math.ceil(podNames.length / new Set(podNames).size) }
      ])
    )
  })

  /** Formats a request as, for example, `update configmaps default/web`. */
  formatRequest({ verb, resource, subresource, namespace, name }: HistoryEntry): string {
    return `${verb} ${resource}${subresource && `/${subresource}`} ${this.names.normalizeName(namespacedName(namespace, name))}`.trim()
  }

  isScheduled(key: string): boolean {
    return this.run.schedule?.keys.includes(key) === true
  }

  #withOneTick(state: NormalizedState): NormalizedState {
    if (this.run.schedule === undefined) return state
    return new Map(
      [...state].map(([key, group]) => [
        key,
        this.isScheduled(key) ? { objects: largestTickOf(group.objects), fields: new Map() } : group
      ])
    )
  }

  #isIgnored(text: string): boolean {
    return (
      this.isIgnoredByUser(text) ||
      this.#changing.some(prefix => text.startsWith(prefix) && /^($|[.[#])/.test(text.slice(prefix.length)))
    )
  }

  #trackLifetimes(phase: RunPhase, terminatingUids: Set<string>): void {
    for (const { type, revision, object } of phase.changes) {
      const { uid = '', ownerReferences = [], deletionTimestamp } = object.metadata
      const writer = this.requestAtRevision(revision)
      const hasDeletedOwner =
        type === 'created' &&
        ownerReferences.length > 0 &&
        ownerReferences.every(owner => terminatingUids.has(owner.uid))
      if (hasDeletedOwner || type === 'deleted' || deletionTimestamp !== undefined) terminatingUids.add(uid)
      let lifetime = this.lifetimes.get(uid)
      if (lifetime === undefined) {
        const key = this.names.key(object)
        if (isDerived(object, this.names) || this.#isIgnored(key)) continue
        const creationFields = type === 'created' && { born: { phase, revision }, creation: writer }
        lifetime = {
          key,
          kind: object.kind,
          isCustom: isCustomResource(object),
          isDoomed: hasDeletedOwner,
          ...creationFields
        }
        this.lifetimes.set(uid, lifetime)
      }
      if (writer?.verb.startsWith('delete')) lifetime.deletion ??= writer
      if (type === 'deleted') lifetime.ended = { phase, revision }
    }
  }
}

export const redactedLogOf = (run: RecordedRun): string =>
  new NormalizedRun(run, emptyNormalizationRules).names.withoutSecrets(run.log)

/** Returns whether the pattern occurs in the text. `*` matches any characters, including slashes. */
function containsPattern(text: string, pattern: string): boolean {
  let offset = 0
  for (const part of pattern.split('*')) {
    const found = text.indexOf(part, offset)
    if (found < 0) return false
    offset = found + part.length
  }
  return true
}
