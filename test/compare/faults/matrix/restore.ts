// Saves a backup during a run, and restores it while the components and the kubelets run.

import { configMaps, type Probes } from '../experiment.js'
import { named } from '../experiments/objects.js'
import type { LiveRestore } from '../planes/plane.js'
import { pathOf } from './paths.js'
import type { Row } from './row.js'

/** The store does not reach the lost revisions again within the run, as after the restore of an old backup. */
const lostWrites = 700
const writers = 10
/** Upstream's kubelet reports a pulled image up to 40 s later. A restore that loses this write has other effects. */
const nodeStatusDelayS = 45

/** Saves a backup and raises the store's revision. Resolves to a function that restores the backup. */
export async function saveBackup(probe: Probes, { restartsServers, ...restore }: LiveRestore & RestoreOptions) {
  await probe.plane.sleep(nodeStatusDelayS)
  const restoreBackup = await probe.plane.backUp()
  await raiseRevision(probe)
  return async () => {
    await restoreBackup(restore)
    if (restartsServers)
      await probe.inject(...[0, 1].map(index => ({ action: 'restart' as const, target: `control-${index}/apiserver` })))
  }
}

export interface RestoreOptions {
  readonly restartsServers: boolean
}

async function raiseRevision(probe: Probes): Promise<void> {
  const write = async (_, writer: number) => {
    await probe.request('POST', configMaps, named(`filler-${writer}`))
    for (let count = 1; count < lostWrites / writers; count++)
      await probe.request('PATCH', `${configMaps}/filler-${writer}`, { data: { count: `${count}` } })
  }
  await Promise.all(Array.from({ length: writers }, write))
}

function summaryOf(object): string {
  if (object === undefined) return 'missing'
  const { metadata, spec, status } = object
  if (spec.replicas !== undefined) return `${status.replicas ?? 0} of ${spec.replicas} replicas`
  return metadata.deletionTimestamp === undefined ? status.phase : 'terminating'
}

/** Returns what a get and a list say about a row's object. The API server serves only the list from its cache. */
export async function readRow(probe: Probes, { name, reads }: Row): Promise<string[]> {
  const [resource, objectName] = reads.split('/')
  const single = await probe.send('GET', pathOf(reads, name))
  const list = await probe.send('GET', pathOf(resource, name))
  const listed = list.body?.items?.find(({ metadata }) => metadata.name === objectName)
  return [
    `a get finds ${[200, 404].includes(Number(single.status)) ? summaryOf(single.status === 200 ? single.body : undefined) : single.status}`,
    `a list finds ${list.status === 200 ? summaryOf(listed) : list.status}`
  ]
}
