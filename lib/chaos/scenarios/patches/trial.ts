// Judges a trial, in which the scenarios ran again with patches. Patches are offered only as a set that was tried as it
// is: each removed its finding, and together they caused no new one.

import { findingId } from '../../../findings/index.js'
import type { ManifestObject } from '../../../manifests/index.js'
import { formatDuration } from '../../../runtime/std/index.js'
import { type DiagnosedCause, isSelectedBy, objectName, serviceName } from '../../diagnosis/index.js'
import type { JudgedReport } from '../../experiment/index.js'
import { type Application, labelsOf } from '../application.js'
import type { Patch } from './patch.js'
import { idOf, proposePatches, workloadOf } from './proposals.js'

export interface TrialResult {
  /** The patches for the next trial. They are the same array if this one passed. */
  readonly patches: readonly Patch[]
  /** Why a patch was given up, by the id of its finding. */
  readonly rejections: ReadonlyMap<string, string>
  /** The ids of the new findings that no patch is blamed for. */
  readonly excused: readonly string[]
}

export const avoidableCauses = (reports: readonly JudgedReport[]): DiagnosedCause[] =>
  reports.flatMap(({ diagnosis }) => diagnosis?.causes.filter(({ isAvoidable }) => isAvoidable) ?? [])

const idsOf = ({ findings, accepted }: JudgedReport): string[] => [...findings, ...accepted].map(({ id }) => id)

/** With `patched`, a new finding gets a patch of its own if there is one. */
export function judgeTrial(
  patches: readonly Patch[],
  before: readonly JudgedReport[],
  after: readonly JudgedReport[],
  patched?: readonly ManifestObject[]
): TrialResult {
  const [causes, rejections, added] = [avoidableCauses(after), new Map<string, string>(), [] as Patch[]]
  const excused: string[] = []
  const reject = (suspects: readonly Patch[], reason: string): void => {
    for (const { findingId: id } of suspects) if (!rejections.has(id)) rejections.set(id, reason)
  }
  const suspectsFor = (workload: string | undefined): readonly Patch[] => {
    const own = patches.filter(patch => patch.workload === workload)
    const addingPods = (some: readonly Patch[]): Patch[] => some.filter(({ addsPods }) => addsPods)
    return [addingPods(own), own, addingPods(patches)].find(some => some.length > 0) ?? patches
  }
  const known = new Set([
    ...before.flatMap(idsOf),
    ...patches.flatMap(({ tradeOffs = [], workload }) => tradeOffs.map(id => findingId(id, workload)))
  ])
  for (const id of new Set(after.flatMap(idsOf))) {
    const cause = causes.find(candidate => idOf(candidate) === id)
    const own = patches.filter(patch => patch.findingId === id)
    reject(own, 'the finding remained')
    if (known.has(id)) continue
    if (own.length === 0 && isChance(cause, patches)) {
      excused.push(id)
      continue
    }
    const further = cause === undefined || patched === undefined || own.length > 0 ? [] : proposePatches([cause], patched)
    added.push(...further)
    if (further.length === 0) reject(suspectsFor(cause && workloadOf(cause)), `it caused ${id}`)
  }
  const broken = after.find(({ result, file }) => result === 'error' && before.find(old => old.file === file)?.result !== 'error')
  if (broken !== undefined)
    reject(suspectsFor(undefined), broken.tookMs === 0 ? 'the application did not start with it' : 'a scenario had no verdict with it')
  if (rejections.size + added.length === 0) return { patches, rejections, excused }
  return { patches: [...patches.filter(patch => !rejections.has(patch.findingId)), ...added], rejections, excused }
}

/** Only some nodes are lost for good, and any patch changes which pods are on them. No patch changes whether those return. */
const isChance = (cause: DiagnosedCause | undefined, patches: readonly Patch[]): boolean =>
  cause?.id === 'never-recovers' &&
  ['lost-node', 'disk', 'toleration', 'scheduling'].includes(cause.obstacle ?? '') &&
  !patches.some(({ workload, addsPods }) => addsPods === true && workload === cause.subject)

/** Says what a patch of a trial that passed has changed. */
export function describeEffect(
  patch: Patch,
  { workloads, services }: Application,
  before: readonly JudgedReport[],
  after: readonly JudgedReport[]
): string {
  const causes = avoidableCauses(before).filter(cause => idOf(cause) === patch.findingId)
  const outageMs = Math.max(0, ...causes.map(cause => cause.outageMs ?? 0))
  const calls = causes.reduce((sum, { failedCalls }) => sum + failedCalls, 0)
  if (calls === 0) return 'With this change, it no longer happens.'
  if (outageMs < 2_000) return `With this change, these failed calls fall from ${calls} to none.`
  const workload = workloads.find(candidate => objectName(candidate) === patch.workload)
  const names = services
    .filter(service => workload && isSelectedBy(service, workload.metadata.namespace, labelsOf(workload)))
    .map(serviceName)
  const failedIn = (reports: readonly JudgedReport[]): number =>
    reports
      .flatMap(({ probes }) => probes.filter(({ name }) => names.includes(name.replace(/:.*/, ''))))
      .reduce((sum, probe) => sum + probe.calls - probe.answered, 0)
  const rest = failedIn(after) === 0 ? '' : ` In all, ${failedIn(after)} calls to its pods still fail, instead of ${failedIn(before)}.`
  return `With this change, the outage falls from ${formatDuration(outageMs)} to none.${rest}`
}
