// Runs update plans, confirms their anomalies with the full timeout, and shrinks the manifests of each finding.
//
// Only one plan is confirmed for each cause. Other plans with that cause wait for its result.

import { formatYaml } from '../../../kubernetes/yaml/index.js'
import {
  canLeaveStep,
  evaluateUpdate,
  type FieldPath,
  type Finding,
  findingOfCase,
  findRemovablePaths,
  isBugSymptom,
  noEffectNote,
  type RecordedRun,
  type Reference,
  redactRunSecrets,
  referenceErrorsOf,
  removePaths,
  type UpdateCase,
  type UpdateVerdict,
  usualTimerMsMax
} from '../../analysis/index.js'
import type { AnomalyConfirmer } from '../anomaly-confirmation.js'
import type { JobPriority } from '../cluster-pool.js'
import type { WorkloadStep } from '../options-progress-and-result.js'
import type { RunSpec } from '../run-recorder.js'
import { type UpdatePlan, type UpdateRoutes, type UpdateSample, undoStepName } from './update-plans.js'

export interface UpdateRunner {
  readonly trials: Pick<AnomalyConfirmer, 'reference' | 'setReferenceErrors'>
  readonly shortTimeoutMs: number
  run(spec: () => Omit<RunSpec, 'reference'>, priority: JobPriority): Promise<RecordedRun>
  confirmTimeoutFor(run: RecordedRun): number
}

export interface UpdateAttempt {
  readonly verdict: UpdateVerdict
  readonly fresh: RecordedRun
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
  anomalyCount = 0
  confirming = 0
  readonly #runner: UpdateRunner
  readonly #userSteps: readonly WorkloadStep[]
  /** The cases found so far, keyed by cause. */
  readonly #cases = new Map<string, OpenCase>()
  /** Maps the id of each symptom to its cause. */
  readonly #causes = new Map<string, string>()
  /** For each field that was tried, whether any value had an effect. */
  readonly #effects = new Map<string, boolean>()
  #withoutEffect: UpdateVerdict | undefined

  constructor(runner: UpdateRunner, userSteps: readonly WorkloadStep[]) {
    this.#runner = runner
    this.#userSteps = userSteps
  }

  get findings(): Finding[] {
    const fields = [...this.#effects].flatMap(([field, hasEffect]) => (hasEffect ? [] : field))
    const note = fields.length > 0 && this.#withoutEffect !== undefined ? [noEffectNote(fields, this.#withoutEffect)] : []
    return [...[...this.#cases.values()].map(findingOfCase), ...note]
  }

  async runPlan(plan: UpdatePlan): Promise<UpdateAttempt> {
    // The reference has already run the user's own updates.
    const attempt = await this.#attempt(plan.routes(), 'in-turn', plan.field === undefined ? this.#reference.runs[0] : undefined)
    const { verdict } = attempt
    if (plan.field === undefined) this.#runner.trials.setReferenceErrors(plan.step, referenceErrorsOf(verdict))
    else if (verdict.skipReason === undefined && !(plan.isNeutral && verdict.hasNoEffect))
      this.#effects.set(plan.field, this.#effects.get(plan.field) === true || !verdict.hasNoEffect)
    if (verdict.hasNoEffect) this.#withoutEffect ??= verdict
    return attempt
  }

  /** Confirms the attempt's symptoms. Resolves to whether the attempt showed a suspected bug or a new note. */
  async confirmAnomalies(plan: UpdatePlan, first: UpdateAttempt): Promise<boolean> {
    const [mainSymptom] = first.verdict.symptoms
    if (mainSymptom === undefined) return false
    if (!isBugSymptom(mainSymptom)) return this.#recordCase(plan, first.verdict, 'note', 1) !== undefined
    this.anomalyCount++
    const cause = this.#causeOf(mainSymptom)
    for (let leader = this.#cases.get(cause); leader !== undefined; leader = this.#cases.get(cause)) {
      leader.others.set(plan.id, mainSymptom.id)
      if (leader.status === 'finding') return true
      await leader.confirming
    }
    const open = this.#recordCase(plan, first.verdict, 'unconfirmed', 1) as OpenCase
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

  /**
   * Records the verdict as a case and returns it. Returns undefined if the verdict has no symptoms, or if its cause
   * already has a finding or a note.
   */
  #recordCase({ id, text }: UpdatePlan, verdict: UpdateVerdict, status: OpenCase['status'], times: number): OpenCase | undefined {
    const [mainSymptom] = verdict.symptoms
    if (mainSymptom === undefined) return undefined
    const cause = `${status === 'note' ? 'note ' : ''}${this.#causeOf(mainSymptom)}`
    const existing = this.#cases.get(cause)
    existing?.others.set(id, mainSymptom.id)
    if (existing !== undefined && existing.status !== 'unconfirmed') return undefined
    const filed = {
      change: { id, text: verdict.step === undoStepName ? `${text}, and then changed back` : text },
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
  async #confirm(plan: UpdatePlan, first: UpdateAttempt, cause: string, open: OpenCase): Promise<OpenCase | undefined> {
    const routes = plan.routes()
    const patienceMs = this.#runner.confirmTimeoutFor(first.verdict.run)
    const isFreshWrong = first.verdict.run === first.fresh
    const [secondFresh, updated] = await Promise.all([
      this.#runFresh(routes, 'first', first.verdict.symptoms[0]?.difference && Math.min(patienceMs, usualTimerMsMax)),
      isFreshWrong ? undefined : this.#runUpdated(routes, first.fresh, patienceMs)
    ])
    const verdictWith = (run: RecordedRun | undefined): UpdateVerdict =>
      evaluateUpdate(this.#reference, routes.steps, { fresh: [first.fresh, secondFresh], ...(run && { updated: run }) })
    const verdict = verdictWith(updated)
    const before = isFreshWrong ? first.verdict : verdictWith(first.verdict.run)
    const symptoms = verdict.symptoms.filter(item => isBugSymptom(item) && before.symptoms.some(({ id }) => id === item.id))
    if (this.#cases.get(cause) === open) this.#cases.delete(cause)
    if (plan.field === undefined) this.#runner.trials.setReferenceErrors(plan.step, referenceErrorsOf({ ...verdict, symptoms }))
    if (symptoms.length > 0) {
      const found = this.#recordCase(plan, { ...verdict, symptoms }, 'finding', 2)
      if (symptoms[0] !== undefined && this.#causeOf(symptoms[0]) === cause)
        for (const [id, symptom] of open.others) found?.others.set(id, symptom)
      return found
    }
    const wasSlow = updated?.steps.some(({ silenceMs }) => silenceMs > this.#runner.shortTimeoutMs)
    if (verdict.symptoms.length > 0) this.#recordCase(plan, verdict, 'note', 1)
    else if (!wasSlow) this.#recordCase(plan, before, 'note', 1)
    return undefined
  }

  /**
   * Shrinks the manifests by removing as many fields at once as possible. If a group of removals makes the finding
   * disappear, its halves are tried separately.
   */
  async #shrink(sample: UpdateSample, found: OpenCase): Promise<void> {
    const versions = sample.versions()
    const appliedCuts: FieldPath[] = []
    const updateManifests = (): void => {
      const [first, second] = removePaths(versions, appliedCuts).map(item =>
        redactRunSecrets(this.#reference, found.verdict.run, formatYaml(item))
      )
      found.manifests = [first as string, second as string]
    }
    updateManifests()
    const groups = [findRemovablePaths(versions, sample.schema)].filter(cuts => cuts.length > 0)
    for (const cuts of groups) {
      if (groups.indexOf(cuts) === shrinkAttemptsMax) return
      const { verdict } = await this.#attempt(sample.routesFor(removePaths(versions, [...appliedCuts, ...cuts])), 'first')
      if (verdict.symptoms.some(item => isBugSymptom(item) && item.id === found.verdict.symptoms[0]?.id)) appliedCuts.push(...cuts)
      else if (cuts.length > 1) groups.push(cuts.slice(0, cuts.length >> 1), cuts.slice(cuts.length >> 1))
      updateManifests()
    }
  }

  async #attempt(routes: UpdateRoutes, priority: JobPriority, existingRun?: RecordedRun): Promise<UpdateAttempt> {
    const fresh = await this.#runFresh(routes, priority)
    const freshVerdict = evaluateUpdate(this.#reference, routes.steps, { fresh: [fresh] })
    if (freshVerdict.symptoms.length > 0 || freshVerdict.skipReason !== undefined) return { verdict: freshVerdict, fresh, ms: fresh.ms }
    const updated = existingRun ?? (await this.#runUpdated(routes, fresh, this.#runner.shortTimeoutMs))
    return {
      verdict: evaluateUpdate(this.#reference, routes.steps, { fresh: [fresh], updated }),
      fresh,
      ms: fresh.ms + (existingRun ? 0 : updated.ms)
    }
  }

  #runFresh({ fresh, steps }: UpdateRoutes, priority: JobPriority, lastMs = this.#runner.shortTimeoutMs): Promise<RecordedRun> {
    const { shortTimeoutMs } = this.#runner
    return this.#run(fresh, priority, lastMs, (run, quietMs) => run.steps.at(-1)?.name !== steps.fresh && quietMs >= shortTimeoutMs)
  }

  #runUpdated({ updated, steps }: UpdateRoutes, fresh: RecordedRun, patienceMs: number): Promise<RecordedRun> {
    const verdicts = new WeakMap<RecordedRun, UpdateVerdict>()
    return this.#run(updated, 'first', patienceMs, (run, quietMs) => {
      const hasWaited = quietMs >= this.#runner.shortTimeoutMs
      const step = run.steps.at(-1)?.name ?? ''
      if (step !== steps.update && step !== steps.undo) return hasWaited
      const verdict = verdicts.get(run) ?? evaluateUpdate(this.#reference, steps, { fresh: [fresh], updated: run })
      verdicts.set(run, verdict)
      return canLeaveStep(verdict, step, hasWaited)
    })
  }

  /** While the steps match the user's, the reference determines when each is finished. `isDone` decides for the remaining steps. */
  #run(
    steps: readonly WorkloadStep[],
    priority: JobPriority,
    patienceMs: number,
    isDone: (run: RecordedRun, quietMs: number) => boolean
  ): Promise<RecordedRun> {
    const differsAt = steps.findIndex((step, at) => step !== this.#userSteps[at])
    const uncomparedSteps = steps.slice(differsAt).map(({ name }) => name)
    return this.#runner.run(() => ({ route: { steps, own: uncomparedSteps, isDone }, patienceMs }), priority)
  }
}
