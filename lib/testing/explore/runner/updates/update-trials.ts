// Runs update plans, confirms their anomalies with the full timeout, and shrinks the manifests of each finding.
//
// Only one plan is confirmed for each cause. Other plans with that cause wait for its result.

import { formatYaml } from '../../../../kubernetes/yaml/index.js'
import {
  bugSymptomsOf,
  evaluateUpdate,
  FieldNotes,
  type FieldPath,
  type FieldPlanInfo,
  type Finding,
  findCauses,
  findRemovablePaths,
  isBugSymptom,
  mergeUpdateFindings,
  normalizeRun,
  previewUpdate,
  type RecordedRun,
  type RecordedStep,
  type Reference,
  referenceErrorsOf,
  removePaths,
  splitByField,
  storedObjectsOf,
  type UpdateObservation,
  type UpdateVerdict,
  usualTimerMsMax
} from '../../analysis/index.js'
import type { AnomalyConfirmer } from '../anomaly-confirmation.js'
import type { JobPriority } from '../cluster-pool.js'
import type { WorkloadStep } from '../options-progress-and-result.js'
import { RouteRunner, type RunQueue } from './route-runner.js'
import {
  freshSteps,
  objectsInSteps,
  type UpdatePlan,
  type UpdateRoutes,
  type UpdateSample,
  undoStepName
} from './update-plans.js'

export interface UpdateRunner extends RunQueue {
  readonly trials: Pick<AnomalyConfirmer, 'reference' | 'setReferenceErrors'>
  readonly excused: Set<string>
  confirmTimeoutFor(run: RecordedRun): number
  /** Whether the exploration has already failed. */
  readonly hasFindings: boolean
  announceFindings(): void
  notice(text: string): void
}

export interface UpdateAttempt {
  readonly verdict: UpdateVerdict
  readonly fresh: RecordedRun
  readonly oldFresh?: RecordedRun | undefined
  readonly ms: number
}

type OpenObservation = { -readonly [Field in keyof UpdateObservation]: UpdateObservation[Field] }

const shrinkAttemptsMax = 8
const passedStepsMax = 20
const splitFieldsMax = 16
/** Each postponed fresh start keeps the run of its update in memory. */
const postponedMax = 150

export class UpdateTrials {
  confirming = 0
  /** Steps in which the operator applied an update correctly, although some of its calls failed. */
  readonly passedDespiteFailedCalls: RecordedStep[] = []
  readonly #runner: UpdateRunner
  readonly #routes: RouteRunner
  readonly #observations: OpenObservation[] = []
  /** The confirmations in progress, by cause. */
  readonly #confirmations = new Map<string, Promise<unknown>>()
  /** The objects that the operator changed in any update. */
  readonly #updatedKeys = new Set<string>()
  readonly #fieldNotes = new FieldNotes()
  #postponed = 0

  constructor(runner: UpdateRunner, userSteps: readonly WorkloadStep[]) {
    this.#runner = runner
    this.#routes = new RouteRunner(runner, userSteps)
  }

  get findings(): Finding[] {
    return [...mergeUpdateFindings(this.#observations, this.#updatedKeys), ...this.#fieldNotes.notes]
  }

  async runPlan(plan: UpdatePlan): Promise<UpdateAttempt> {
    const routes = plan.routes()
    const attempt = await (plan.field === undefined
      ? this.#attemptStep(routes)
      : this.#attemptField({ ...plan, field: plan.field }, routes))
    const { verdict } = attempt
    if (plan.field === undefined) this.#runner.trials.setReferenceErrors(plan.step, referenceErrorsOf(verdict))
    this.#recordWrites(verdict.run, routes, verdict.symptoms.length === 0 || verdict.step === routes.steps.undo)
    return attempt
  }

  /** Confirms the attempt's symptoms. Resolves to whether the attempt showed a suspected bug. */
  async confirmAnomalies(plan: UpdatePlan, first: UpdateAttempt): Promise<boolean> {
    const { sample } = plan
    // One rejected field must not excuse the others that the same step changes, so each is tried alone.
    const pairs = sample && plan.field === undefined && first.verdict.isRejected ? splitByField(sample.versions()) : []
    if (pairs.length > splitFieldsMax)
      this.#runner.notice(
        `Step ${plan.step} was rejected. Only ${splitFieldsMax} of its ${pairs.length} changed fields were tried alone. Split the step to test the others.`
      )
    const parts = (pairs.length > 1 ? pairs.slice(0, splitFieldsMax) : []).map(async pair => {
      const { routesFor } = sample as UpdateSample
      const part = { ...plan, routes: () => routesFor(pair), sample: { routesFor, versions: () => pair } }
      return this.#observe(part, await this.#attempt(part.routes(), 'in-turn'))
    })
    return (await Promise.all([this.#observe(plan, first), ...parts])).includes(true)
  }

  get #reference(): Reference {
    return this.#runner.trials.reference
  }

  #recordWrites(run: RecordedRun, { steps }: UpdateRoutes, hasPassed: boolean): void {
    const update = run.steps.find(({ name }) => name === steps.update)
    if (update === undefined) return
    for (const key of normalizeRun(this.#reference, run).updatedKeys(update)) this.#updatedKeys.add(key)
    const hasWritten = update.requests.some(({ changed, subresource }) => changed && subresource === '')
    if (update.failedCalls?.length && hasWritten && hasPassed && this.passedDespiteFailedCalls.length < passedStepsMax)
      this.passedDespiteFailedCalls.push(update)
  }

  async #observe(plan: UpdatePlan, first: UpdateAttempt): Promise<boolean> {
    const { verdict } = first
    for (const difference of verdict.excused ?? []) this.#runner.excused.add(difference)
    if (verdict.symptoms.length === 0) return false
    const change = {
      id: plan.id,
      text: verdict.step === undoStepName ? `${plan.text}, and then changed back` : plan.text
    }
    const observation: OpenObservation = {
      change,
      verdict,
      status: 'unconfirmed',
      isOneField: plan.field !== undefined && !plan.isCombined
    }
    this.#observations.push(observation)
    const bugs = verdict.symptoms.filter(isBugSymptom)
    if (bugs.length === 0) return verdict.symptoms.some(({ isBlocked }) => isBlocked)
    const pending = () => bugs.flatMap(({ cause }) => this.#confirmations.get(cause) ?? [])
    while (pending().length > 0) await Promise.all(pending())
    const confirmed = this.#observations.flatMap(item => (item.status === 'finding' ? item.verdict.symptoms : []))
    const isKnown = (select: (symptom: (typeof bugs)[number]) => string): boolean =>
      bugs.every(bug => confirmed.some(other => select(other) === select(bug)))
    if (isKnown(({ cause }) => cause)) return true
    // So far, the symptoms belong to another finding. That changes if a later plan updates their object.
    const isMerged = isKnown(findCauses(this.#observations.flatMap(bugSymptomsOf), this.#updatedKeys))
    this.confirming++
    const confirmation = this.#confirm(plan, first, observation, isMerged ? 'last' : 'first').finally(() => {
      this.confirming--
      for (const { cause } of bugs) this.#confirmations.delete(cause)
    })
    if (!isMerged) for (const { cause } of bugs) this.#confirmations.set(cause, confirmation)
    await confirmation
    if (observation.status !== 'finding' || plan.sample === undefined) return true
    this.#runner.announceFindings()
    await this.#shrink(plan.sample, observation, isMerged ? 0 : shrinkAttemptsMax)
    return true
  }

  /** Repeats both runs with a long timeout, because the fresh run may also have ended too early. */
  async #confirm(
    plan: UpdatePlan,
    first: UpdateAttempt,
    observation: OpenObservation,
    priority: JobPriority
  ): Promise<void> {
    const routes = plan.routes()
    const patienceMs = this.#runner.confirmTimeoutFor(first.verdict.run)
    const isFreshWrong = first.verdict.run === first.fresh
    const stored = first.verdict.hasOtherSpec
      ? freshSteps(routes.fresh, ...storedObjectsOf(this.#reference, first.verdict, objectsInSteps(routes.fresh)))
      : undefined
    const [secondFresh, updated, storedFresh] = await Promise.all([
      this.#routes.runFresh(
        routes.fresh,
        priority,
        first.verdict.symptoms[0]?.difference && Math.min(patienceMs, usualTimerMsMax)
      ),
      isFreshWrong ? undefined : this.#routes.runUpdated(routes, first.fresh, priority, patienceMs),
      stored && this.#routes.runFresh(stored, priority)
    ])
    const mayBeUnsettled = first.verdict.symptoms[0]?.difference !== undefined
    const runs = { fresh: [first.fresh, secondFresh], oldFresh: first.oldFresh, storedFresh, mayBeUnsettled }
    const verdict = evaluateUpdate(this.#reference, routes.steps, { ...runs, updated })
    const before = isFreshWrong
      ? first.verdict
      : evaluateUpdate(this.#reference, routes.steps, { ...runs, updated: first.verdict.run })
    const symptoms = verdict.symptoms.filter(
      item => isBugSymptom(item) && before.symptoms.some(({ id }) => id === item.id)
    )
    if (routes.steps.undo === undefined)
      this.#runner.trials.setReferenceErrors(plan.step, referenceErrorsOf({ ...verdict, symptoms }))
    for (const difference of verdict.excused ?? []) this.#runner.excused.add(difference)
    const wasSlow = updated?.steps.some(({ silenceMs }) => silenceMs > this.#runner.updateTimeoutMs)
    observation.status = symptoms.length > 0 ? 'finding' : 'note'
    observation.verdict =
      symptoms.length > 0 ? { ...verdict, symptoms } : verdict.symptoms.length > 0 || wasSlow ? verdict : before
  }

  /**
   * Shrinks the manifests by removing as many fields at once as possible. If a group of removals makes a symptom
   * disappear, its halves are tried separately. This finds no new bug, so it waits until all plans have started.
   */
  async #shrink(sample: UpdateSample, found: OpenObservation, attemptsMax: number): Promise<void> {
    const versions = sample.versions()
    const appliedCuts: FieldPath[] = []
    const updateManifests = (): void => {
      const { names } = normalizeRun(this.#reference, found.verdict.run)
      const [first, second] = removePaths(versions, appliedCuts).map(item => names.withoutSecrets(formatYaml(item)))
      found.manifests = [first as string, second as string]
    }
    updateManifests()
    const groups = [findRemovablePaths(versions, sample.schema)].filter(cuts => cuts.length > 0)
    for (const cuts of groups) {
      if (groups.indexOf(cuts) === attemptsMax) return
      const { verdict } = await this.#attempt(
        sample.routesFor(removePaths(versions, [...appliedCuts, ...cuts])),
        'last'
      )
      const causes = verdict.symptoms.filter(isBugSymptom).map(({ cause }) => cause)
      if (found.verdict.symptoms.every(({ cause }) => causes.includes(cause))) appliedCuts.push(...cuts)
      else if (cuts.length > 1) groups.push(cuts.slice(0, cuts.length >> 1), cuts.slice(cuts.length >> 1))
      updateManifests()
    }
  }

  /** The reference has already run the user's own updates. */
  async #attemptStep(routes: UpdateRoutes): Promise<UpdateAttempt> {
    const [fresh, oldFresh] = await Promise.all([
      this.#routes.runFresh(routes.fresh, 'in-turn'),
      routes.oldFresh && this.#routes.runFresh(routes.oldFresh, 'in-turn')
    ])
    const verdict = evaluateUpdate(this.#reference, routes.steps, {
      fresh: [fresh],
      oldFresh,
      updated: this.#reference.runs[0]
    })
    return { verdict, fresh, oldFresh, ms: fresh.ms }
  }

  async #attemptField(plan: UpdatePlan & FieldPlanInfo, routes: UpdateRoutes): Promise<UpdateAttempt> {
    const attempt = await (plan.startsFromSample
      ? this.#attemptEditOfSample(plan, routes)
      : this.#attempt(routes, 'in-turn'))
    const { hasNoEffect, symptoms } = attempt.verdict
    if (hasNoEffect !== undefined || symptoms.some(isBugSymptom)) this.#fieldNotes.add(plan, attempt.verdict)
    return attempt
  }

  async #attemptEditOfSample(plan: UpdatePlan & FieldPlanInfo, routes: UpdateRoutes): Promise<UpdateAttempt> {
    const [sample, updated] = await Promise.all([this.#routes.runSample(), this.#routes.runEditOfSample(routes)])
    const fresh = await this.#runFreshAfter(updated, routes)
    this.#fieldNotes.add(plan, evaluateUpdate(this.#reference, routes.steps, { fresh: [fresh], oldFresh: sample }))
    return {
      verdict: evaluateUpdate(this.#reference, routes.steps, { fresh: [fresh], updated }),
      fresh,
      ms: fresh.ms + updated.ms
    }
  }

  /**
   * A pass needs finished plans. Once the exploration has failed, an update that had an effect waits for the other
   * updates.
   */
  async #runFreshAfter(updated: RecordedRun, routes: UpdateRoutes): Promise<RecordedRun> {
    const preview = previewUpdate(this.#reference, routes.steps, updated)
    this.#recordWrites(updated, routes, preview === 'applied')
    const isSuspect = preview !== 'applied'
    if (isSuspect || !this.#runner.hasFindings || this.#postponed >= postponedMax)
      return this.#routes.runFresh(routes.fresh, 'first')
    this.#postponed++
    return this.#routes.runFresh(routes.fresh, 'last').finally(() => this.#postponed--)
  }

  async #attempt(routes: UpdateRoutes, priority: JobPriority): Promise<UpdateAttempt> {
    const fresh = await this.#routes.runFresh(routes.fresh, priority)
    const freshVerdict = evaluateUpdate(this.#reference, routes.steps, { fresh: [fresh] })
    if (freshVerdict.symptoms.length > 0 || freshVerdict.skipReason !== undefined)
      return { verdict: freshVerdict, fresh, ms: fresh.ms }
    const updated = await this.#routes.runUpdated(routes, fresh, 'first', this.#runner.updateTimeoutMs)
    return {
      verdict: evaluateUpdate(this.#reference, routes.steps, { fresh: [fresh], updated }),
      fresh,
      ms: fresh.ms + updated.ms
    }
  }
}
