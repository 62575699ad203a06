// Selects the run of a container that a log request refers to. If there is none, the result is upstream's error message
// (validateContainerLogStatus in kubelet_pods.go). The functions are pure.

import { getOwn } from '../../../runtime/std/index.js'
import type { Pod } from '../../kinds/index.js'
import type { ContainerView } from '../container-state-snapshot.js'

export type LogSource = { readonly id: string } | { readonly error: string }

export function findLogSource(pod: Pod, name: string, view: ContainerView | undefined, previous: boolean): LogSource {
  const subject = `container ${JSON.stringify(name)} in pod ${JSON.stringify(pod.metadata.name ?? '')}`
  const { run, previousRun: last, waiting } = view ?? {}
  if (previous) {
    // While the container waits to restart, the run that exited counts as the previous one, as it does in `lastState`.
    const previousRun = run?.phase === 'exited' && waiting !== undefined ? run : last
    return previousRun === undefined ? { error: `previous terminated ${subject} not found` } : { id: previousRun.id }
  }
  const latest = run ?? last
  if (latest !== undefined) return { id: latest.id }
  const reason = waiting?.reason ?? reportedReason(pod, name) ?? 'ContainerCreating'
  return { error: `${subject} is waiting to start: ${getOwn(waitingTexts, reason) ?? reason}` }
}

const waitingTexts: Readonly<Record<string, string>> = {
  ErrImagePull: "image can't be pulled",
  ImagePullBackOff: 'trying and failing to pull image'
}

function reportedReason({ status }: Pod, name: string): string | undefined {
  const all = [
    ...(status?.initContainerStatuses ?? []),
    ...(status?.containerStatuses ?? []),
    ...(status?.ephemeralContainerStatuses ?? [])
  ]
  return all.find(containerStatus => containerStatus.name === name)?.state?.waiting?.reason
}
