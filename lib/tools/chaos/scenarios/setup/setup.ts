// Builds the cluster that the manifests expect, and says what that assumes. Everything is supplied before the first
// fault.

import type { ManifestObject } from '../../../manifests/index.js'
import { objectName } from '../../diagnosis/index.js'
import { imagesOf, objectsOf, type PreparedManifest, type ScenarioSettings, workloadsOf } from '../application.js'
import { about, describeChanges, describeCluster, describePrograms } from './assumptions.js'
import { isClusterObject } from './cluster-objects.js'
import { type ClusterPlan, hastenStarts, planCluster } from './cluster-plan.js'
import { adaptIngresses, routerClass } from './ingresses.js'
import { adaptToKubelets, needsOtherPlatform } from './node-labels.js'
import { withoutOutsideSoftware } from './outside-software.js'
import { earlierJobs, Placeholders, supplyPodInputs } from './placeholders.js'
import { fileShareProvisioner, supplyStorage } from './storage.js'

export interface Setup {
  readonly settings: ScenarioSettings
  /** What is installed. */
  readonly manifests: readonly PreparedManifest[]
  /** The user's objects, whether they are installed or not. */
  readonly written: readonly ManifestObject[]
  /** The names of the objects that kabuki supplied. */
  readonly placeholders: readonly string[]
  /** The names of the objects whose claim got a new volume instead of the one that it asks for. */
  readonly provisioned: readonly string[]
  /** The images that run no program on threads. */
  readonly simulatedImages: readonly string[]
  readonly plan: ClusterPlan
  readonly assumptions: readonly string[]
}

export interface SetupOptions {
  readonly isSimulated?: (image: string) => boolean
  /** False if the scenario `zone-dies` does not run. */
  readonly losesZones?: boolean
}

interface Supplies extends Pick<Setup, 'manifests' | 'placeholders' | 'provisioned'> {
  readonly nodesMin: number
  readonly notes: readonly string[]
}

/** It changes the objects of `all`. */
export function setUp(all: readonly PreparedManifest[], settings: ScenarioSettings, options: SetupOptions = {}): Setup {
  const { isSimulated = () => false, losesZones = true } = options
  const written = objectsOf(all.filter(({ guess }) => guess !== 'namespace'))
  const prepared = all.filter(({ object }) => !isClusterObject(object, settings))
  const ofCluster = written.filter(object => isClusterObject(object, settings)).map(objectName)
  const nothing: Supplies = { manifests: prepared, placeholders: [], provisioned: [], nodesMin: 0, notes: [] }
  try {
    const { nodesMin, notes, ...supplied } = settings.hasPlaceholders ? supply(prepared, settings) : nothing
    const { manifests } = supplied
    const plan = planCluster(manifests, settings, nodesMin)
    const guessesStarts = settings.host === 'simulator' && settings.listenAfterMs === undefined
    const hasty = guessesStarts ? hastenStarts(workloadsOf(manifests)).map(objectName) : []
    const unbound = prepared.filter(({ guess }) => guess === 'volume').map(({ object }) => objectName(object))
    const provisioned = [...new Set([...supplied.provisioned, ...unbound])]
    const assumptions = [
      ...describeCluster(manifests, plan, settings, losesZones),
      ...describePrograms(manifests, plan, settings),
      ...about(hasty, list => `These listen sooner, before their probes give up (--listen-after): ${list}.`),
      ...describeChanges(prepared),
      ...about(ofCluster, list => `Every cluster has its own of these, so they were left out: ${list}.`),
      ...notes,
      ...about(provisioned, list => `A volume was provisioned for ${list}. Pass the PersistentVolume to use that one.`)
    ]
    const simulatedImages = imagesOf(workloadsOf(manifests)).filter(isSimulated)
    return { ...supplied, settings, written, provisioned, simulatedImages, plan, assumptions }
  } catch (error) {
    if (!(error instanceof TypeError)) throw error
    // A field has the wrong type. The API server will name it, with its file and line.
    const assumptions = ['Nothing was supplied, because a manifest is malformed.']
    return { ...nothing, settings, written, simulatedImages: [], plan: planCluster([], settings), assumptions }
  }
}

function supply(prepared: readonly PreparedManifest[], settings: ScenarioSettings): Supplies {
  const leftOut: string[] = []
  const kept = withoutOutsideSoftware(prepared, settings, leftOut)
  const objects = objectsOf(kept)
  const placeholders = new Placeholders(objects)
  supplyPodInputs(objects, placeholders, settings)
  const provisioned = supplyStorage(objects, placeholders, settings)
  const ingresses = adaptIngresses(objects, settings)
  const classes = ingresses.length > 0 ? [routerClass()] : []
  const otherPlatform = settings.runtime === 'runc' ? [] : objects.filter(needsOtherPlatform)
  const nodeNames = adaptToKubelets(objects, otherPlatform)
  const jobs = settings.host === 'simulator' ? earlierJobs(objects) : []
  // As hooks, the placeholders exist before a chart's own hooks need them.
  const annotations = { 'helm.sh/hook': 'pre-install', 'helm.sh/hook-weight': '-1000000' }
  const early = placeholders.all.map(object => ({ ...object, metadata: { ...object.metadata, annotations } }))
  const renamed = [...nodeNames].map(([old, name]) => `${old} is ${name}`)
  const hasSharedClaim = settings.host === 'simulator' && early.some(({ kind }) => kind === 'PersistentVolumeClaim')
  const shares = placeholders.all.filter(({ provisioner }) => provisioner === fileShareProvisioner).map(objectName)
  const claimNote = hasSharedClaim ? ' Such a claim is ReadWriteMany.' : ''
  return {
    manifests: [...kept, ...[...early, ...jobs, ...classes].map(object => ({ object, file: 'a placeholder' }))],
    placeholders: [...early, ...jobs].map(objectName),
    provisioned: provisioned.map(objectName),
    nodesMin: nodeNames.size,
    notes: [
      ...about(renamed, list => `The node ${list} (--no-placeholders).`),
      ...about(
        early.map(objectName),
        list => `These exist elsewhere, so placeholders stand for them (--no-placeholders): ${list}.${claimNote}`
      ),
      ...about(
        shares,
        list => `From their names, kabuki guesses that these are file shares. Pass the real class of a disk: ${list}.`
      ),
      ...about(
        jobs.map(objectName),
        list => `Earlier runs of CronJobs have left these behind (--no-placeholders): ${list}.`
      ),
      ...about(
        otherPlatform.map(objectName),
        list => `These select another platform, and were changed to linux/amd64 (--no-placeholders): ${list}.`
      ),
      ...about(
        ingresses.map(objectName),
        list => `Your controller serves ${list}. Its class, TLS, logins, limits and delays were not tested.`
      ),
      ...about(
        leftOut,
        list => `These only work in your own cluster, so they were left out (--no-placeholders): ${list}.`
      )
    ]
  }
}
