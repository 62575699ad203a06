// Tries the patches for a run's findings on a copy of the manifests, and saves those that helped.

import { rmSync } from 'node:fs'
import * as path from 'node:path'
import type { Finding } from '../../findings/index.js'
import { writePrivateFile } from '../../findings/node/index.js'
import type { DiagnosedCause } from '../diagnosis/index.js'
import type { JudgedReport } from '../experiment/index.js'
import {
  type Application,
  avoidableCauses,
  describeEffect,
  formatComponent,
  idOf,
  judgeTrial,
  objectsOf,
  type Patch,
  patchApplication,
  patchManifests,
  proposePatches,
  type Setup
} from '../scenarios/index.js'
import type { ScenarioHost } from './scenario-host.js'

export interface Advice {
  readonly offered: readonly Patch[]
  readonly byFinding: ReadonlyMap<string, Pick<Finding, 'patch'>>
}

/** Returns undefined if the run was interrupted. */
type RunTrial = (patched: Application, label: string) => Promise<readonly JudgedReport[] | undefined>

const trialsMax = { threads: 2, simulator: 4 }

export async function tryPatches(
  application: Application,
  { settings, manifests }: Setup,
  before: readonly JudgedReport[],
  run: RunTrial
): Promise<Advice> {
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
  for (let trial = 1; trial <= trialsMax[settings.host] && patches.some(({ findingId }) => open.has(findingId)); trial++) {
    const after = await run(patchApplication(application, patches), `trial ${trial} of the patches`)
    if (after === undefined) return { offered: [], byFinding }
    // The last trials only remove patches, so that they can end with a set that works.
    const next = judgeTrial(
      patches,
      before,
      after,
      trial <= trialsMax[settings.host] / 2 ? objectsOf(patchManifests(manifests, patches)) : undefined
    )
    if (next.patches === patches) {
      const caveat =
        next.excused.length === 0
          ? ''
          : ` The trial also found ${next.excused.join(', ')}, probably because other pods ran on the lost node.`
      for (const patch of patches) {
        const companions = patches.filter(({ findingId, workload }) => !open.has(findingId) && workload === patch.workload)
        const description = [patch, ...companions].map(each => each.description).join(' Also: ')
        byFinding.set(patch.findingId, {
          patch: { description, result: describeEffect(patch, application, before, after) + caveat, isOffered: true }
        })
      }
      return { offered: patches, byFinding }
    }
    for (const patch of patches) if (next.rejections.has(patch.findingId)) giveUp(patch, next.rejections.get(patch.findingId) ?? '')
    patches = next.patches
  }
  for (const patch of patches) giveUp(patch, 'only together with patches that failed, so its own effect is unknown')
  return { offered: [], byFinding }
}

/** No scenario has run, so such a patch only has to let the application start. */
export async function tryStartupPatches(host: ScenarioHost, setup: Setup, causes: readonly DiagnosedCause[]): Promise<Advice> {
  const patches = proposePatches(causes, objectsOf(setup.manifests))
  const patched = { ...setup, manifests: patchManifests(setup.manifests, patches) }
  const offered = patches.length > 0 && (await host.survey({ setup: patched, folder: undefined })).application !== undefined ? patches : []
  const result = 'With this change, the application starts.'
  return {
    offered,
    byFinding: new Map(offered.map(({ findingId, description }) => [findingId, { patch: { description, result, isOffered: true } }]))
  }
}

/** Replaces the patches of an earlier run, and returns their folder. */
export function savePatches({ offered }: Advice, { manifests }: Setup, out: string): string | undefined {
  if (offered.length === 0) return undefined
  const folder = path.join(out, 'tried-patches')
  rmSync(folder, { recursive: true, force: true })
  for (const [name, text] of formatComponent(offered, objectsOf(manifests))) writePrivateFile(path.join(folder, name), text)
  return folder
}
