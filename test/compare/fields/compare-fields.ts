// Runs field trials on both servers, and shrinks and reports those that show a new difference.

import { onBoth, type Pair, type Request, type Server } from '../api-server-client.js'
import type { Difference } from '../difference.js'
import type { Report } from '../report.js'
import { ScenarioContext } from '../scenario-context.js'
import { fixtures, type Subject } from './compared-kinds.js'
import { runTrial, type Trial, type TrialResult } from './field-change-trial.js'
import { titleOf } from './generate-trials.js'
import { isInAtomic } from './schema-fields.js'
import { shrink } from './shrink-failing-trial.js'

const concurrency = 12
/**
 * Trials of these kinds run one at a time, because Services compete for node ports, and only one PriorityClass can be
 * the default.
 */
const sequentialKinds = ['Service', 'PriorityClass']
const progressMs = 30_000

export async function compareFields(servers: Pair<Server>, report: Report, trials: readonly Trial[]): Promise<void> {
  const create = (path: string, body: object) => onBoth(servers, server => server.send({ method: 'POST', path, body }))
  for (const [path, body] of fixtures) await create(path, body)
  const run = new TrialRunner(servers, report)
  const progress = setInterval(() => console.error(`compare: ${run.done} of ${trials.length} trials`), progressMs)
  for (const subject of new Set<Subject>(trials.map(trial => trial.subject))) {
    const { namespace, collection, kind } = subject
    await create('/api/v1/namespaces', { metadata: { name: namespace } })
    for (const name of ['default', 'a']) {
      await create(`/api/v1/namespaces/${namespace}/serviceaccounts`, {
        metadata: { name },
        automountServiceAccountToken: false
      })
    }
    await new ScenarioContext(servers, report, namespace).until(collection, ({ items }) => items !== undefined)
    const queue = trials.filter(trial => trial.subject === subject).values()
    const work = async () => {
      for (const trial of queue) await run.play(trial).catch(error => report.fail(titleOf(trial), error.message))
    }
    await Promise.all(Array.from({ length: sequentialKinds.includes(kind) ? 1 : concurrency }, work))
  }
  clearInterval(progress)
  const declarations = new Set(trials.map(({ field }) => field.declaration))
  const rejected = [...declarations].filter(declaration => !run.accepted.has(declaration))
  console.log(`${new Set(trials.map(titleOf)).size} fields of ${declarations.size} declarations, ${run.writes} writes`)
  if (rejected.length > 0) console.log(`upstream accepted no value for ${rejected.length}: ${rejected.join(' ')}`)
}

class TrialRunner {
  done = 0
  writes = 0
  /** The declarations for which upstream accepted the valid value at least once. */
  readonly accepted = new Set<string>()
  readonly #seen = new Set<string>()
  readonly #servers: Pair<Server>
  readonly #report: Report

  constructor(servers: Pair<Server>, report: Report) {
    this.#servers = servers
    this.#report = report
  }

  /** Every step runs: after a difference or a rejected creation, the remaining steps get a new object. */
  async play(fullTrial: Trial): Promise<void> {
    const fallbacks: Partial<Trial>[] = [
      { creation: { value: 'valid', isApplied: false } },
      { creation: { value: 'bare', isApplied: false } }
    ]
    for (let trial = fullTrial; trial.steps.length > 0;) {
      const outcome = await runTrial(this.#servers, trial)
      this.writes += outcome.requests.length
      if (outcome.acceptedValid) this.accepted.add(trial.field.declaration)
      await this.#evaluate({ ...trial, steps: trial.steps.slice(0, outcome.last + 1) }, outcome)
      if (outcome.last >= 0) trial = { ...trial, steps: trial.steps.slice(outcome.last + 1) }
      else if (fallbacks.length > 0) trial = { ...trial, ...fallbacks.shift() }
      else return this.#report.fail(trial.subject.kind, 'the smallest object of this kind is rejected, or differs')
    }
    this.done++
  }

  async #evaluate(trial: Trial, first: TrialResult): Promise<void> {
    const location = locationOf(trial, first)
    const signatureIn = ({ views }: TrialResult) =>
      signatureOf(trial, views === undefined ? [] : this.#report.unknown(location, views))
    const signature = signatureIn(first)
    if (signature === '') return this.#report.compare(location, first.views ?? [null, null])
    if (this.#seen.has(signature)) return
    this.#seen.add(signature)
    let smallest = first
    await shrink(trial, async candidate => {
      const outcome = await runTrial(this.#servers, candidate)
      const fails = outcome.last === candidate.steps.length - 1 && signatureIn(outcome) === signature
      if (fails) smallest = outcome
      return fails
    })
    this.#report.show(location, smallest.views as Pair<unknown>, smallest.requests.map(requestText))
  }
}

/** Returns a location such as `fields: v1 Pod.spec.hostname: empty by apply to status`. */
function locationOf(trial: Trial, { isNoOp }: TrialResult): string {
  const { value, method, subresource } = trial.steps.at(-1) ?? { ...trial.creation, method: 'create', subresource: '' }
  const remark = isNoOp
    ? `, a no-op${isInAtomic(trial.subject.schema, trial.field.path) ? ' in an atomic value' : ''}`
    : ''
  return `${trial.countsRevisions ? 'rollouts' : 'fields'}: ${titleOf(trial)}: ${value} by ${method}${subresource && ` to ${subresource}`}${remark}`
}

/**
 * Returns a signature of the first difference, or '' if there is none. Differences with the same signature probably
 * have the same cause, so each signature is reported once.
 */
function signatureOf({ field }: Trial, [first]: readonly Difference[]): string {
  if (first === undefined) return ''
  if (first.path.includes('managedFields')) return `${field.declaration.split('.', 3)} managedFields`
  if (first.path !== 'answer') return first.path.split('.').slice(-2).join()
  // Names, values and the outer parts of paths are left out.
  const gist = (text: unknown) =>
    String(text)
      .replace(/\S* ?"(?:[^"\\]|\\.)*"|\(.*?\)|[\w[\]]+\.|o\d+/g, '')
      .slice(0, 80)
  return `${gist(first.real)} ${gist(first.ours)}`
}

function requestText({ method, path, body, headers }: Request): string {
  const json = JSON.stringify(body, (name, value) => (name === 'managedFields' && method === 'PUT' ? undefined : value))
  return `${headers?.['content-type']?.replace('application/', '') ?? method} ${path.slice(path.lastIndexOf('/') + 1)} ${json}`
}
