// Passes changes of a pod's annotations about CPU time on to its running containers.

import { cpuSettingsOf, findCallCpuMistake } from '../../container-environment/index.js'
import type { Pod } from '../../kinds/index.js'
import { callCpuAnnotation, cpuUsageAnnotation } from '../../names/index.js'
import { type ContainerView, containersOf } from '../container-state-snapshot.js'
import { eventReferenceOf, type PodHost } from '../pod-worker-dependencies.js'

/** Returns a text that changes with those annotations, and is empty without them. */
export const cpuAnnotationsOf = ({ metadata: { annotations } }: Pod): string =>
  `${annotations?.[callCpuAnnotation] ?? ''} ${annotations?.[cpuUsageAnnotation] ?? ''}`.trim()

export function applyCpuAnnotations(host: PodHost, pod: Pod, views: ReadonlyMap<string, ContainerView>): void {
  const { cpu } = host.runtime
  if (cpu === undefined) return
  const mistake = findCallCpuMistake(pod)
  if (mistake !== undefined)
    return host.recorder.event(eventReferenceOf({ pod }), 'Warning', 'InvalidAnnotation', mistake)
  for (const container of containersOf(pod)) {
    const run = views.get(container.name)?.run
    if (run?.phase === 'running') cpu.configure(run.id, cpuSettingsOf(pod, container))
  }
}
