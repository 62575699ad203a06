// Runs update plans, confirms their anomalies with the full timeout, and shrinks the manifests of each finding.
//
// Only one plan is confirmed for each cause. Other plans with that cause wait for its result.

import { formatYaml } from '../../../kubernetes/yaml/index.js'
import {
  cutsOf,
  type Finding,
  findingOfCase,
  isOver,
  isReal,
  noEffectNote,
  type Path,
  type Reference,
  type Run,
  redacted,
  type UpdateCase,
  type UpdateVerdict,
  usualTimerMsMax,
  verdictOf,
  withoutCuts,
  wrongDifferences
} from '../../analysis/index.js'
import type { Step } from '../options.js'
import type { Urgency } from '../pool.js'
import type { RunSpec } from '../run-record.js'
import type { Trials } from '../trials.js'
import { type Routes, type Sample, type UpdatePlan, undo } from './update-plans.js'

export interface UpdateRunner {
  readonly trials: Pick<Trials, 'reference' | 'setMistakes'>
  readonly shortPatienceMs: number
  run(spec: () => Omit<RunSpec, 'reference'>, urgency: Urgency): Promise<Run>
  patienceFor(run: Run): number
}

export interface Attempt {
  readonly verdict: UpdateVerdict
  readonly fresh: Run
  readonly ms: number
}

interface OpenCase extends UpdateCase {
  status: UpdateCase['status']
  manifests?: NonNullable<UpdateCase['manifests']>
  readonly others: Map<string, string>
  confirming?: Promise<unknown>
}

const shrinkAttemptsMax = 8

export class UpdateTrials {
  alarms = 0
  confirming = 0
  readonly #runner: UpdateRunner
  readonly #userSteps: readonly Step[]
  /** The cases found so far, keyed by cause. */
  readonly #cases = new Map<string, OpenCase>()
  /** Maps the id of each symptom to its cause. */
  readonly #causes = new Map<string, string>()
  /** For each field that was tried, whether any value had an effect. */
  readonly #effects = new Map<string, boolean>()
  #withoutEffect: UpdateVerdict | undefined

  constructor(runner: UpdateRunner, userSteps: readonly Step[]) {
    this.#runner = runner
    this.#userSteps = userSteps
  }

  get findings(): Finding[] {
    const fields = [...this.#effects].flatMap(([field, hasEffect]) => (hasEffect ? [] : field))
    const note = fields.length > 0 && this.#withoutEffect !== undefined ? [noEffectNote(fields, this.#withoutEffect)] : []
    return [...[...this.#cases.values()].map(findingOfCase), ...note]
  }

  async try(plan: UpdatePlan): Promise<Attempt> {
    // The reference has already run the user's own updates.
    const attempt = await this.#attempt(plan.routes(), 'in-turn', plan.field === undefined ? this.#reference.runs[0] : undefined)
    const { verdict } = attempt
    if (plan.field === undefined) this.#runner.trials.setMistakes(plan.step, wrongDifferences(verdict))
    else if (verdict.skipped === undefined && !(plan.isNeutral && verdict.hasNoEffect))
      this.#effects.set(plan.field, this.#effects.get(plan.field) === true || !verdict.hasNoEffect)
    if (verdict.hasNoEffect) this.#withoutEffect ??= verdict
    return attempt
  }

  /** Resolves to whether the attempt had any symptom. */
  async judge(plan: UpdatePlan, first: Attempt): Promise<boolean> {
    const [lead] = first.verdict.symptoms
    if (lead === undefined) return false
    if (!isReal(lead)) return this.#file(plan, first.verdict, 'note', 1) !== undefined
    this.alarms++
    const cause = this.#causeOf(lead)
    for (let leader = this.#cases.get(cause); leader !== undefined; leader = this.#cases.get(cause)) {
      leader.others.set(plan.id, lead.id)
      if (leader.status === 'finding') return true
      await leader.confirming
    }
    const open = this.#file(plan, first.verdict, 'unconfirmed', 1) as OpenCase
    this.confirming++
    const confirming = this.#confirm(plan, first, cause, open).finally(() => this.confirming--)
    open.confirming = confirming
    const confirmed = await confirming
    if (confirmed !== undefined && plan.sample !== undefined) await this.#shrink(plan.sample, confirmed)
    return true
  }

  get #reference(): Reference {
    return this.#runner.trials.reference
  }

  /** A symptom keeps the cause that it had first, so that no two findings have the same id. */
  #causeOf({ id, cause }: UpdateVerdict['symptoms'][number]): string {
    if (!this.#causes.has(id)) this.#causes.set(id, cause)
    return this.#causes.get(id) as string
  }

  /** Returns the case if it is new. */
  #file({ id, text }: UpdatePlan, verdict: UpdateVerdict, status: OpenCase['status'], times: number): OpenCase | undefined {
    const [lead] = verdict.symptoms
    if (lead === undefined) return undefined
    const cause = `${status === 'note' ? 'note ' : ''}${this.#causeOf(lead)}`
    const known = this.#cases.get(cause)
    known?.others.set(id, lead.id)
    if (known !== undefined && known.status !== 'unconfirmed') return undefined
    const filed = {
      change: { id, text: verdict.step === undo ? `${text}, and then changed back` : text },
      verdict,
      status,
      repeats: { times, of: times },
      others: new Map<string, string>()
    }
    this.#cases.set(cause, filed)
    return filed
  }

  /**
   * Repeats both runs with a long timeout, because the fresh run may also have ended too early. Resolves to the case if
   * it is a new finding.
   */
  async #confirm(plan: UpdatePlan, first: Attempt, cause: string, open: OpenCase): Promise<OpenCase | undefined> {
    const routes = plan.routes()
    const patienceMs = this.#runner.patienceFor(first.verdict.run)
    const isFreshWrong = first.verdict.run === first.fresh
    const [again, updated] = await Promise.all([
      this.#runFresh(routes, 'first', first.verdict.symptoms[0]?.difference && Math.min(patienceMs, usualTimerMsMax)),
      isFreshWrong ? undefined : this.#runUpdated(routes, first.fresh, patienceMs)
    ])
    const verdictWith = (run: Run | undefined): UpdateVerdict =>
      verdictOf(this.#reference, routes.steps, { fresh: [first.fresh, again], ...(run && { updated: run }) })
    const verdict = verdictWith(updated)
    const before = isFreshWrong ? first.verdict : verdictWith(first.verdict.run)
    const symptoms = verdict.symptoms.filter(one => isReal(one) && before.symptoms.some(({ id }) => id === one.id))
    if (this.#cases.get(cause) === open) this.#cases.delete(cause)
    if (plan.field === undefined) this.#runner.trials.setMistakes(plan.step, wrongDifferences({ ...verdict, symptoms }))
    if (symptoms.length > 0) {
      const found = this.#file(plan, { ...verdict, symptoms }, 'finding', 2)
      if (symptoms[0] !== undefined && this.#causeOf(symptoms[0]) === cause)
        for (const [id, symptom] of open.others) found?.others.set(id, symptom)
      return found
    }
    const wasSlow = updated?.steps.some(({ silenceMs }) => silenceMs > this.#runner.shortPatienceMs)
    if (verdict.symptoms.length > 0) this.#file(plan, verdict, 'note', 1)
    else if (!wasSlow) this.#file(plan, before, 'note', 1)
    return undefined
  }

  /**
   * Shrinks the manifests by removing as many fields at once as possible. If a group of removals makes the finding
   * disappear, its halves are tried separately.
   */
  async #shrink(sample: Sample, found: OpenCase): Promise<void> {
    const versions = sample.versions()
    const made: Path[] = []
    const show = (): void => {
      const [first, second] = withoutCuts(versions, made).map(one => redacted(this.#reference, found.verdict.run, formatYaml(one)))
      found.manifests = [first as string, second as string]
    }
    show()
    const groups = [cutsOf(versions, sample.schema)].filter(cuts => cuts.length > 0)
    for (const cuts of groups) {
      if (groups.indexOf(cuts) === shrinkAttemptsMax) return
      const { verdict } = await this.#attempt(sample.routesFor(withoutCuts(versions, [...made, ...cuts])), 'first')
      if (verdict.symptoms.some(one => isReal(one) && one.id === found.verdict.symptoms[0]?.id)) made.push(...cuts)
      else if (cuts.length > 1) groups.push(cuts.slice(0, cuts.length >> 1), cuts.slice(cuts.length >> 1))
      show()
    }
  }

  async #attempt(routes: Routes, urgency: Urgency, known?: Run): Promise<Attempt> {
    const fresh = await this.#runFresh(routes, urgency)
    const alone = verdictOf(this.#reference, routes.steps, { fresh: [fresh] })
    if (alone.symptoms.length > 0 || alone.skipped !== undefined) return { verdict: alone, fresh, ms: fresh.ms }
    const updated = known ?? (await this.#runUpdated(routes, fresh, this.#runner.shortPatienceMs))
    return {
      verdict: verdictOf(this.#reference, routes.steps, { fresh: [fresh], updated }),
      fresh,
      ms: fresh.ms + (known ? 0 : updated.ms)
    }
  }

  #runFresh({ fresh, steps }: Routes, urgency: Urgency, lastMs = this.#runner.shortPatienceMs): Promise<Run> {
    const { shortPatienceMs } = this.#runner
    return this.#run(fresh, urgency, lastMs, (run, quietMs) => run.steps.at(-1)?.name !== steps.fresh && quietMs >= shortPatienceMs)
  }

  #runUpdated({ updated, steps }: Routes, fresh: Run, patienceMs: number): Promise<Run> {
    const verdicts = new WeakMap<Run, UpdateVerdict>()
    return this.#run(updated, 'first', patienceMs, (run, quietMs) => {
      const hasWaited = quietMs >= this.#runner.shortPatienceMs
      const step = run.steps.at(-1)?.name ?? ''
      if (step !== steps.update && step !== steps.undo) return hasWaited
      const verdict = verdicts.get(run) ?? verdictOf(this.#reference, steps, { fresh: [fresh], updated: run })
      verdicts.set(run, verdict)
      return isOver(verdict, step, hasWaited)
    })
  }

  /** While the steps match the user's, the reference determines when each is finished. `isDone` decides for the remaining steps. */
  #run(steps: readonly Step[], urgency: Urgency, patienceMs: number, isDone: (run: Run, quietMs: number) => boolean): Promise<Run> {
    const differsAt = steps.findIndex((step, at) => step !== this.#userSteps[at])
    const own = steps.slice(differsAt).map(({ name }) => name)
    return this.#runner.run(() => ({ route: { steps, own, isDone }, patienceMs }), urgency)
  }
}
