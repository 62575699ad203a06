// Reports the failed mounts of the pods that a restarted kubelet finds ending.
//
// Upstream's kubelet mounts the volumes of every pod again at its start, but registers the ConfigMaps and Secrets only
// of pods that go on running. The Events are harmless, because the volumes are still mounted.

import { type Flow, sleep } from '../../../runtime/actor/index.js'
import type { Pod, Volume } from '../../kinds/index.js'
import type { PodTermination } from '../container-state-snapshot.js'
import { eventReferenceOf, type NodeHost } from '../pod-worker-dependencies.js'
import { isTerminal } from '../status/phase.js'
import { mountRetryMs } from './pod-volumes.js'

interface AdoptedPod {
  readonly pod: Pod
  readonly ending: PodTermination | undefined
  readonly hasCompleted: boolean
  readonly isFinished: boolean
}

/** Call this after the first sync of each pod. */
export function reportUnregisteredSources(host: NodeHost, adopted: readonly AdoptedPod[]): void {
  const isEnding = ({ ending, hasCompleted }: AdoptedPod): boolean => ending !== undefined || hasCompleted
  const ending = adopted.filter(worker => isEnding(worker) && !isTerminal(worker.pod))
  if (ending.length === 0) return
  const running = adopted.filter(worker => !isEnding(worker))
  const registered = new Set(
    running.flatMap(({ pod }) => (pod.spec.volumes ?? []).flatMap(volume => sourcesOf(pod, volume)))
  )
  for (const worker of ending) {
    const messages = (worker.pod.spec.volumes ?? []).flatMap(volume => {
      const source = sourcesOf(worker.pod, volume).find(candidate => !registered.has(candidate))
      if (source === undefined) return []
      return `MountVolume.SetUp failed for volume "${volume.name}" : object ${source} not registered`
    })
    if (messages.length > 0) host.ctx.run(reportUntilFinished(host, worker, messages))
  }
}

function* reportUntilFinished({ recorder }: NodeHost, worker: AdoptedPod, messages: readonly string[]): Flow<void> {
  for (let delayMs = mountRetryMs.min; ; delayMs = Math.min(2 * delayMs, mountRetryMs.max)) {
    for (const message of messages) recorder.event(eventReferenceOf(worker), 'Warning', 'FailedMount', message)
    yield* sleep('cluster', delayMs)
    if (worker.isFinished) return
  }
}

/** Returns the ConfigMaps and Secrets of a volume, as upstream's error names them. */
function sourcesOf({ metadata }: Pod, { configMap, secret, projected }: Volume): string[] {
  const projectedNames = projected?.sources?.map(source => (source.configMap ?? source.secret)?.name) ?? []
  const names = [configMap?.name, secret?.secretName, ...projectedNames]
  return names.flatMap(name => (name === undefined ? [] : `"${metadata.namespace}"/"${name}"`))
}
