// The `pause` fault freezes a machine, thread, actor or pod like a hung process. It later continues where it stopped. A
// pod is frozen by its kubelet, which also freezes the containers that start while the fault is active.

import { ask, type Flow, sleep } from '../../runtime/actor/index.js'
import { formatDuration } from '../../runtime/std/index.js'
import { addEffect } from '../down-and-paused-actors.js'
import { FaultError } from '../fault.js'
import type { FaultKind } from '../fault-kind-definition.js'
import { realContainerMisses, runtimeMisses } from '../fault-misses.js'
import type { HostAction } from '../injector-backend-interface.js'
import { formatLines } from '../message-formatting.js'
import type { PodInfo } from '../targets/topology.js'
import {
  addPodConditions,
  type ContainerFilter,
  container,
  containerMisses,
  containerOptionRejection,
  containersIn,
  describePodTargets,
  formatPodTarget,
  kubeletOf,
  kubeletTimeoutMs,
  notRunningRejection,
  podsRejection,
  runningPodsOf
} from './pod-faults.js'

const pollMs = 20
const noPauseReason = 'Windows cannot pause a process: use WSL 2 for that'

function unpausableRejection(pods: readonly PodInfo[], container: string | undefined): string | undefined {
  const pod = pods.find(({ unpausable = [] }) => unpausable.some(name => name === (container ?? name)))
  return pod && `pod ${pod.name} runs a host program, and ${noPauseReason}`
}

export const pause: FaultKind<'pause', ContainerFilter> = {
  name: 'pause',
  summary: 'freeze the target, like a hung process',
  targetType: 'part or pod',
  traits: ['outage', 'diagnosed', 'silencing', 'freezing', 'noun'],
  needsRunningComponent: () => true,
  options: { container },
  rejection: (resolved, topology) =>
    resolved.hit.pods.length === 0
      ? containerOptionRejection(resolved)
      : (podsRejection(resolved) ??
        notRunningRejection(resolved, topology) ??
        unpausableRejection(resolved.hit.pods, resolved.fault.container)),
  misses: (resolved, topology) => [
    ...containerMisses(resolved),
    ...realContainerMisses(resolved.hit, topology),
    ...runtimeMisses(
      { ...resolved.hit, pods: [], selections: [] },
      topology,
      'pods',
      topology.unpausable ?? [],
      containers => `${containers} keep running, because ${noPauseReason}`
    )
  ],
  heldComponents: ({ hit }) => hit.parts.map(({ name }) => name),
  addConditions(conditions, resolved) {
    addEffect(conditions.parts, resolved.hit.held, 'isPaused')
    addPodConditions(conditions, resolved, { effect: 'pause' })
  },
  actions: resolved => [
    ...resolved.hit.parts.map(({ name }): HostAction => ({ act: 'pause', target: name })),
    ...runningPodsOf(resolved).map((pod): HostAction => ({ act: 'run', flow: () => awaitPause(pod, resolved.fault) }))
  ],
  resultMessage(resolved, descriptions) {
    const { forMs } = resolved.fault
    if (resolved.hit.pods.length === 0) return formatLines(descriptions)
    const until = forMs === undefined ? 'until `kabuki chaos resume`' : `for ${formatDuration(forMs)}`
    return `paused ${describePodTargets(resolved)} ${until}\ncontainers that restart meanwhile are paused too`
  },
  sentence: ({ targets: [target] }) => `You pause ${target}`
}

function* awaitPause(pod: PodInfo, filter: ContainerFilter): Flow<string | FaultError> {
  const podName = formatPodTarget(pod.namespace, pod.name)
  for (let waitedMs = 0; waitedMs < kubeletTimeoutMs; waitedMs += pollMs) {
    const paused = yield* ask(kubeletOf(pod), kubeletTimeoutMs, 'isPodPaused', containersIn(pod, filter))
    if (!paused.ok) break
    if (paused.value) return `paused ${podName}`
    yield* sleep('monotonic', pollMs)
  }
  const message = `${pod.node} did not pause ${podName}: check its kubelet and runtime with \`kabuki status\``
  return new FaultError(message, ['targets', 0])
}
