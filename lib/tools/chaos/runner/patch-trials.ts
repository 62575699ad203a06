// Tries the patches for a run's findings on a copy of the manifests, and saves those that helped.

import { rmSync } from 'node:fs'
import * as path from 'node:path'
import { makeStateFolder } from '../../../runtime/platform/index.js'
import type { Finding } from '../../findings/index.js'
import { writePrivateFile } from '../../findings/node/index.js'
import type { DiagnosedCause } from '../diagnosis/index.js'
import type { JudgedReport } from '../experiment/index.js'
import {
  type Application,
  avoidableCauses,
  canAffect,
  describeEffect,
  formatComponent,
  idOf,
  judgeTrial,
  objectsOf,
  type Patch,
  patchApplication,
  patchManifests,
  proposePatches,
  type ScenarioRun,
  type Setup
} from '../scenarios/index.js'
import type { ScenarioHost } from './scenario-host.js'

export interface Advice {
  readonly offered: readonly Patch[]
  readonly byFinding: ReadonlyMap<string, Pick<Finding, 'patch'>>
  readonly warnings?: readonly string[]
}

type Reports = ReadonlyMap<ScenarioRun, JudgedReport>

export interface TrialOptions {
  readonly application: Application
  readonly setup: Setup
  /** The runs without patches, and their causes as the report has them. */
  readonly originals: Reports
  readonly causes: readonly DiagnosedCause[]
  /** Returns undefined if it was interrupted. A run that no longer applies has no report. */
  repeat(runs: readonly ScenarioRun[], patched: Application, label: string): Promise<Reports | undefined>
}

const trialsMax = { threads: 2, simulator: 4 }

/** Repeats a run only if the patches that can affect it differ from those that it last ran with. */
function createTrialRunner({ application, originals, repeat }: TrialOptions) {
  const latest = new Map<ScenarioRun, JudgedReport | undefined>(originals)
  const triedWith = new Map<ScenarioRun, string>()
  return async (patches: readonly Patch[], label: string): Promise<JudgedReport[] | undefined> => {
    const stale: ScenarioRun[] = []
    for (const [run, original] of originals) {
      const key = patches.flatMap(patch => (canAffect(patch, run, original) ? patch.findingId : [])).join(' ')
      if (key === '') latest.set(run, original)
      else if (key !== triedWith.get(run)) stale.push(run)
      triedWith.set(run, key)
    }
    const reports = await repeat(stale, patchApplication(application, patches), label)
    if (reports === undefined) return undefined
    for (const run of stale) latest.set(run, reports.get(run))
    return [...latest.values()].filter(report => report !== undefined)
  }
}

export async function tryPatches(options: TrialOptions): Promise<Advice> {
  const { application, causes } = options
  const { settings, manifests } = options.setup
  const before = [...options.originals.values()]
  const runTrial = createTrialRunner(options)
  const open = new Set(before.flatMap(({ findings }) => findings.map(({ id }) => id)))
  const byFinding = new Map<string, Pick<Finding, 'patch'>>()
  const giveUp = ({ findingId, description }: Patch, reason: string): void => {
    const result = `"${description.replace(/\.( .*)?$/, '')}" was tried, but ${reason}.`
    byFinding.set(findingId, { patch: { description, result, isOffered: false } })
  }
  let patches: readonly Patch[] = proposePatches(
    avoidableCauses(before).filter(cause => open.has(idOf(cause))),
    objectsOf(manifests)
  )
  for (
    let number = 1;
    number <= trialsMax[settings.host] && patches.some(({ findingId }) => open.has(findingId));
    number++
  ) {
    const after = await runTrial(patches, `trial ${number} of the patches`)
    if (after === undefined) return { offered: [], byFinding }
    // The last trials only remove patches, so that they can end with a set that works.
    const patched = number <= trialsMax[settings.host] / 2 ? objectsOf(patchManifests(manifests, patches)) : undefined
    const trial = { application, patches, before, after, patched }
    const next = judgeTrial(trial)
    if (next.patches === patches) {
      for (const patch of patches) {
        const companions = patches.filter(
          ({ findingId, workload }) => !open.has(findingId) && workload === patch.workload
        )
        const description = [patch, ...companions].map(each => each.description).join(' Also: ')
        const cause = causes.find(candidate => idOf(candidate) === patch.findingId)
        byFinding.set(patch.findingId, {
          patch: { description, result: describeEffect(patch, cause, trial), isOffered: true }
        })
      }
      const warnings = next.unrelated.map(
        id => `The trial of the patches also found ${id}, whose workload no patch has touched.`
      )
      return { offered: patches, byFinding, warnings }
    }
    for (const patch of patches)
      if (next.rejections.has(patch.findingId)) giveUp(patch, next.rejections.get(patch.findingId) ?? '')
    patches = next.patches
  }
  for (const patch of patches) giveUp(patch, 'only together with patches that failed, so its own effect is unknown')
  return { offered: [], byFinding }
}

/** No scenario has run, so such a patch only has to let the application start. */
export async function tryStartupPatches(
  host: ScenarioHost,
  setup: Setup,
  causes: readonly DiagnosedCause[]
): Promise<Advice> {
  const patches = proposePatches(causes, objectsOf(setup.manifests))
  const patched = { ...setup, manifests: patchManifests(setup.manifests, patches) }
  const offered =
    patches.length > 0 && (await host.survey({ setup: patched, folder: undefined })).application !== undefined
      ? patches
      : []
  const result = 'With this change, the application starts.'
  return {
    offered,
    byFinding: new Map(
      offered.map(({ findingId, description }) => [findingId, { patch: { description, result, isOffered: true } }])
    )
  }
}

/** Replaces the patches of an earlier run, and returns their folder. */
export function savePatches({ offered }: Advice, { manifests }: Setup, out: string): string | undefined {
  if (offered.length === 0) return undefined
  const folder = path.join(out, 'tried-patches')
  rmSync(folder, { recursive: true, force: true })
  makeStateFolder(out) // The user copies the patches into a project, where git must not ignore them.
  for (const [name, text] of formatComponent(offered, objectsOf(manifests)))
    writePrivateFile(path.join(folder, name), text)
  return folder
}
