// Judges a trial, in which the scenarios ran again with patches. Patches are offered only as a set that was tried as it
// is: each removed its finding, and together they caused no new one.

import { findingId } from '../../../findings/index.js'
import type { ManifestObject } from '../../../manifests/index.js'
import { type DiagnosedCause, objectName, serviceName } from '../../diagnosis/index.js'
import type { JudgedReport } from '../../experiment/index.js'
import { formatOutage } from '../../probe/index.js'
import type { Application } from '../application.js'
import type { ScenarioRun } from '../catalogue.js'
import { familiesOf, selectedBy } from '../placement.js'
import type { Patch } from './patch.js'
import { idOf, proposePatches, workloadOf } from './proposals.js'

export interface Trial {
  readonly application: Pick<Application, 'workloads' | 'services'>
  readonly patches: readonly Patch[]
  readonly before: readonly JudgedReport[]
  readonly after: readonly JudgedReport[]
  /** If the patched objects are present, a new finding gets a patch of its own if there is one. */
  readonly patched?: readonly ManifestObject[] | undefined
}

export interface TrialResult {
  /** The patches for the next trial. They are the same array if this one passed. */
  readonly patches: readonly Patch[]
  /** Why a patch was given up, by the id of its finding. */
  readonly rejections: ReadonlyMap<string, string>
  /** The ids of the new findings about workloads that no patch has touched. */
  readonly unrelated: readonly string[]
}

export const avoidableCauses = (reports: readonly JudgedReport[]): DiagnosedCause[] =>
  reports.flatMap(({ diagnosis }) => diagnosis?.causes.filter(({ isAvoidable }) => isAvoidable) ?? [])

const idsOf = ({ findings, accepted }: JudgedReport): string[] => [...findings, ...accepted].map(({ id }) => id)

/** Whether a trial must repeat the run for this patch, to show that it removes its finding and causes no other. */
export function canAffect(
  { findingId: id, workload, onlyConcerns }: Patch,
  run: ScenarioRun,
  original: JudgedReport
): boolean {
  if (idsOf(original).includes(id)) return true
  if (run.smallCluster?.workloads.includes(workload) === false) return false
  return onlyConcerns === undefined || run.scenario.activities?.includes(onlyConcerns) === true
}

export function judgeTrial(trial: Trial): TrialResult {
  const { patches, before, after, patched } = trial
  const causes = avoidableCauses(after)
  const rejections = new Map<string, string>()
  const added: Patch[] = []
  const unrelated: string[] = []
  const reject = (suspects: readonly Patch[], reason: string): void => {
    for (const { findingId: id } of suspects) rejections.getOrInsert(id, reason)
  }
  const known = new Set([
    ...before.flatMap(idsOf),
    ...patches.flatMap(({ tradeOffs = [], workload }) => tradeOffs.map(id => findingId(id, workload)))
  ])
  for (const id of new Set(after.flatMap(idsOf))) {
    const own = patches.filter(patch => patch.findingId === id)
    reject(own, 'the finding remained')
    if (known.has(id)) continue
    const cause = causes.find(candidate => idOf(candidate) === id)
    const suspects = suspectsFor(cause, trial)
    if (suspects.length === 0) {
      unrelated.push(id)
      continue
    }
    const further =
      cause === undefined || patched === undefined || own.length > 0 ? [] : proposePatches([cause], patched)
    added.push(...further)
    if (further.length === 0) reject(suspects, `it caused ${id}`)
  }
  const broken = after.find(
    ({ result, file }) => result === 'error' && before.find(old => old.file === file)?.result !== 'error'
  )
  if (broken !== undefined)
    reject(
      suspectsOfError(broken, patches),
      broken.tookMs === 0 ? 'the application did not start with it' : 'a scenario had no verdict with it'
    )
  if (rejections.size + added.length === 0) return { patches, rejections, unrelated }
  return { patches: [...patches.filter(patch => !rejections.has(patch.findingId)), ...added], rejections, unrelated }
}

/** One workload can take another's quota or node, reject its pods, or fail its calls. */
const sharedObstacles = ['quota', 'scheduling', 'webhook', 'other']
const dependentCauses = ['no-ready-pod', 'unexplained', 'container-exits', 'liveness-probe', 'startup-probe']

const addingPods = (patches: readonly Patch[]): Patch[] => patches.filter(({ addsPods }) => addsPods)
const firstNonEmpty = (...choices: (readonly Patch[])[]): readonly Patch[] =>
  choices.find(({ length }) => length > 0) ?? []

/**
 * Returns the patches that most likely caused it. There are none if only its own workload can have, and that has no
 * patch.
 */
function suspectsFor(cause: DiagnosedCause | undefined, { application, patches }: Trial): readonly Patch[] {
  if (cause === undefined) return firstNonEmpty(addingPods(patches), patches)
  const { workloads, services } = application
  const subject = workloadOf(cause)
  const service = services.find(candidate => serviceName(candidate) === subject.replace(/:.*/, ''))
  const concerned = service === undefined ? [subject] : selectedBy(service, workloads).map(objectName)
  const relatives = familiesOf(application)
    .map(family => family.map(objectName))
    .filter(names => names.some(name => concerned.includes(name)))
    .flat()
  const own = patches.filter(({ workload }) => concerned.includes(workload))
  const ofFamily = patches.filter(({ workload }) => relatives.includes(workload))
  if (cause.obstacle === 'quota') return firstNonEmpty(addingPods(own), addingPods(patches), own, patches)
  const isShared = sharedObstacles.includes(cause.obstacle ?? '') || dependentCauses.includes(cause.id)
  return firstNonEmpty(addingPods(own), own, ofFamily, ...(isShared ? [addingPods(patches), patches] : []))
}

/** The errors name the workloads that did not start. */
function suspectsOfError({ errors }: JudgedReport, patches: readonly Patch[]): readonly Patch[] {
  const words = errors.join(' ').split(/[^\w-]+/)
  const named = patches.filter(({ workload }) => words.includes(workload.replace(/^.*\/|\..*/g, '')))
  return firstNonEmpty(addingPods(named), addingPods(patches), named, patches)
}

/** Says what a patch of a trial that passed has changed. `cause` has the figures that the finding's evidence gives. */
export function describeEffect(
  patch: Patch,
  cause: DiagnosedCause | undefined,
  { application, before, after }: Trial
): string {
  const { workloads, services } = application
  const { failedCalls: calls = 0, outageMs = 0 } = cause ?? {}
  if (calls === 0) return 'With this change, it no longer happens.'
  if (outageMs < 2_000) return `With this change, these failed calls fall from ${calls} to none.`
  const workload = workloads.find(candidate => objectName(candidate) === patch.workload)
  const names = services.filter(service => workload && selectedBy(service, [workload]).length > 0).map(serviceName)
  const failedIn = (reports: readonly JudgedReport[]): number =>
    reports
      .flatMap(({ probes }) => probes.filter(({ name }) => names.includes(name.replace(/:.*/, ''))))
      .reduce((sum, probe) => sum + probe.calls - probe.answered, 0)
  const rest =
    failedIn(after) === 0
      ? ''
      : ` In all, ${failedIn(after)} calls to its pods still fail, instead of ${failedIn(before)}.`
  return `With this change, the outage falls from ${formatOutage(outageMs, cause?.hasSkippedTime)} to none.${rest}`
}
