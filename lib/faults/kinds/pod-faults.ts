// Code shared by the pod faults.

import type { PodEffect, PodSelection } from '../../kubernetes/kubelet/index.js'
import type { Ref } from '../../runtime/actor/index.js'
import type { FaultConditions } from '../combined-fault-effects.js'
import type { AffectedTargets, ResolvedFault } from '../fault-kind-definition.js'
import { type FaultMiss, podMisses } from '../fault-misses.js'
import { formatNames } from '../message-formatting.js'
import type { FaultOption } from '../options.js'
import type { ContainerInfo, FaultTopology, PodInfo } from '../targets/topology.js'

export interface ContainerFilter {
  readonly container?: string
}

export const container: FaultOption = {
  type: 'text',
  flag: 'container',
  help: 'only the container with this name in each pod'
}

export const selectedContainers = ({ containers }: PodInfo, { container }: ContainerFilter): readonly ContainerInfo[] =>
  containers.filter(({ name }) => (container ?? name) === name)

/** Formats a pod in target syntax, omitting the default namespace. */
export const formatPodTarget = (namespace: string, rest: string): string =>
  `pod/${namespace === 'default' ? '' : `${namespace}/`}${rest}`

/** Describes the targets of a pod fault, such as `pod/web-0` or `container app of pod/app=web`. */
export function describePodTargets({ fault, hit }: ResolvedFault<ContainerFilter>): string {
  const pods = formatNames(
    hit.selections.map(({ namespace, name, selector }) => formatPodTarget(namespace, name ?? selector ?? ''))
  )
  return fault.container === undefined ? pods : `container ${fault.container} of ${pods}`
}

/** Validates a fault against the existing pods. It is accepted if it can affect at least one of them. */
export function podsRejection({ fault, hit }: ResolvedFault<ContainerFilter>): string | undefined {
  const { pods, selections } = hit
  if (pods.length === 0) return undefined
  const subject = describePodTargets({ id: '', fault: { action: fault.action, targets: fault.targets }, hit })
  if (selections.every(({ name }) => name !== undefined) && pods.every(({ hasEnded }) => hasEnded === true))
    return `${subject} has terminated, and its containers will not restart`
  if (pods.some(pod => selectedContainers(pod, fault).length > 0)) return undefined
  const names = new Set(pods.flatMap(({ containers }) => containers.map(({ name }) => name)))
  return `${subject} has no container ${JSON.stringify(fault.container)}: it has ${formatNames([...names])}`
}

export function containerMisses({ fault, hit }: ResolvedFault<ContainerFilter>): FaultMiss[] {
  const unaffected = hit.pods.filter(pod => selectedContainers(pod, fault).length === 0)
  return podMisses(unaffected, `have no container ${fault.container}`)
}

/** Rejects `--container` on a fault whose target is not a pod. */
export const containerOptionRejection = ({ fault }: ResolvedFault<ContainerFilter>): string | undefined =>
  fault.container === undefined
    ? undefined
    : `--container applies to pods, and ${fault.targets[0]} is not a pod: name a pod, or remove --container`

export const runningPodsOf = ({ fault, hit }: ResolvedFault<ContainerFilter>): readonly PodInfo[] =>
  hit.pods.filter(pod => selectedContainers(pod, fault).some(({ isRunning }) => isRunning))

/** Rejects a fault that needs running containers if none is running, or if one of their kubelets is not. */
export function notRunningRejection(
  resolved: ResolvedFault<ContainerFilter>,
  { parts }: FaultTopology
): string | undefined {
  const [pods, subject] = [runningPodsOf(resolved), describePodTargets(resolved)]
  if (pods.length === 0) return `${subject} is not running: \`kubectl describe pod\` shows why`
  const running = new Set(parts.flatMap(({ address, state }) => (state === 'running' ? [address] : [])))
  const node = pods.find(({ node }) => !running.has(`${node}/kubelet`))?.node
  return node === undefined
    ? undefined
    : `the kubelet of ${node} is not running, so it cannot ${resolved.fault.action} ${subject}: \`kabuki chaos resume ${node}\` first`
}

export function addPodConditions(
  { pods }: FaultConditions,
  { id, fault: { container }, hit }: ResolvedFault<ContainerFilter>,
  effect: PodEffect
): void {
  for (const choice of choicesOf(hit))
    pods.push({ ...effect, id, pods: choice, ...(container !== undefined && { container }) })
}

/** Groups pod names by namespace to keep the list short, because every kubelet receives all of it. */
function choicesOf({ selections }: AffectedTargets): PodSelection[] {
  const namesByNamespace = new Map<string, string[]>()
  const labelled: PodSelection[] = []
  for (const { namespace, name, selector = '' } of selections) {
    if (name === undefined) labelled.push({ namespace, selector })
    else namesByNamespace.getOrInsert(namespace, []).push(name)
  }
  return [...labelled, ...[...namesByNamespace].map(([namespace, names]) => ({ namespace, names }))]
}

/** The part of a kubelet's protocol that faults use. */
interface Kubelet {
  killPod(pod: ReturnType<typeof containersIn>): readonly string[]
  isPodPaused(pod: ReturnType<typeof containersIn>): boolean
}

export const kubeletTimeoutMs = 5_000

export const kubeletOf = ({ node }: PodInfo) => `${node}/kubelet` as Ref<Kubelet>

export const containersIn = ({ namespace, name }: PodInfo, { container }: ContainerFilter) => ({
  namespace,
  name,
  ...(container && { container })
})
