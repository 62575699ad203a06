// Finds the pods that may hold a workload's data. kabuki cannot know which of them do, so every pod but the clients
// counts.

import type { FaultTopology } from '../../../../faults/index.js'
import type { Pod } from '../../../../kubernetes/kinds/index.js'
import { workloadClientLabel } from '../../clients/index.js'
import type { ExperimentApiClient } from '../api-client.js'
import { awaitResult, type ExperimentHost, type Task } from '../cluster-interface.js'
import { findImitations } from '../imitated-pods.js'
import type { Server } from './checks/fidelity.js'

export function* findServers(host: ExperimentHost, client: ExperimentApiClient): Task<Server[]> {
  const all = yield* client.listAll<Pod>('pods')
  const pods = all.filter(
    ({ metadata, status }) => status?.phase === 'Running' && !(workloadClientLabel in (metadata.labels ?? {}))
  )
  const imitations = yield* findImitations(host, pods)
  const { faultyVolumes = [] } = yield* awaitResult(host.topology({ pods: false }))
  return pods.map(pod => ({
    name: `pod/${pod.metadata.name}`,
    node: pod.spec.nodeName ?? '',
    isImitated: imitations.get(pod)?.some(imitation => imitation !== null) === true,
    ...storageOf(pod, faultyVolumes)
  }))
}

function storageOf(
  { metadata, spec }: Pod,
  faultyVolumes: NonNullable<FaultTopology['faultyVolumes']>
): Omit<Server, 'name' | 'node' | 'isImitated'> {
  const volumes = spec.volumes ?? []
  const faulty = faultyVolumes.filter(({ pods }) =>
    pods.some(({ namespace, name }) => namespace === metadata.namespace && name === metadata.name)
  )
  const claims = volumes.filter(({ persistentVolumeClaim, ephemeral }) => persistentVolumeClaim ?? ephemeral)
  return {
    hasFaultyClaim: faulty.length > 0,
    hasOtherClaim: claims.length > faulty.length,
    hasNodeFiles: volumes.some(({ hostPath, emptyDir }) => hostPath ?? (emptyDir && emptyDir.medium !== 'Memory')),
    missesSyncs: faulty.some(({ detectsSync }) => !detectsSync)
  }
}
