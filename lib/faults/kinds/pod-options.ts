// Code shared by the pod faults.

import type { PodChoice, PodEffect } from '../../kubernetes/kubelet/index.js'
import type { Conditions } from '../conditions.js'
import type { Aimed, Hit } from '../kind.js'
import type { FaultOption } from '../options.js'
import type { ContainerInfo, PodInfo, Topology } from '../targets/topology.js'
import { podWarnings } from '../warnings.js'
import { namesOf } from '../words.js'

export interface OfContainer {
  readonly container?: string
}

export const container: FaultOption = { type: 'text', flag: 'container', help: 'only the container with this name in each pod' }

export const containersMeant = ({ containers }: PodInfo, { container }: OfContainer): readonly ContainerInfo[] =>
  containers.filter(({ name }) => (container ?? name) === name)

/** Formats a pod in target syntax, omitting the default namespace. */
export const podText = (namespace: string, rest: string): string => `pod/${namespace === 'default' ? '' : `${namespace}/`}${rest}`

/** Describes the targets of a pod fault, such as `pod/web-0` or `container app of pod/app=web`. */
export function whomOf({ fault, hit }: Aimed<OfContainer>): string {
  const pods = namesOf(hit.selections.map(({ namespace, name, selector }) => podText(namespace, name ?? selector ?? '')))
  return fault.container === undefined ? pods : `container ${fault.container} of ${pods}`
}

/** Validates a fault against the existing pods. It is accepted if it can affect at least one of them. */
export function podsRefusal({ fault, hit }: Aimed<OfContainer>): string | undefined {
  const { pods, selections } = hit
  if (pods.length === 0) return undefined
  const whom = whomOf({ id: '', fault: { action: fault.action, targets: fault.targets }, hit })
  if (selections.every(({ name }) => name !== undefined) && pods.every(({ hasEnded }) => hasEnded === true))
    return `${whom} has terminated, and its containers will not restart`
  if (pods.some(pod => containersMeant(pod, fault).length > 0)) return undefined
  const names = new Set(pods.flatMap(({ containers }) => containers.map(({ name }) => name)))
  return `${whom} has no container ${JSON.stringify(fault.container)}: it has ${namesOf([...names])}`
}

export function containerWarnings({ fault, hit }: Aimed<OfContainer>): string[] {
  const missed = hit.pods.filter(pod => containersMeant(pod, fault).length === 0)
  return podWarnings(missed, `have no container ${fault.container}`)
}

/** Rejects `--container` on a fault whose target is not a pod. */
export const containerRefusal = ({ fault }: Aimed<OfContainer>): string | undefined =>
  fault.container === undefined ? undefined : `--container applies to pods, and ${fault.targets[0]} is not a pod`

export const runningOf = ({ fault, hit }: Aimed<OfContainer>): readonly PodInfo[] =>
  hit.pods.filter(pod => containersMeant(pod, fault).some(({ isRunning }) => isRunning))

/** Rejects a fault that needs running containers if none is running, or if one of their kubelets is not. */
export function runningRefusal(aimed: Aimed<OfContainer>, { parts }: Topology): string | undefined {
  const [pods, whom] = [runningOf(aimed), whomOf(aimed)]
  if (pods.length === 0) return `${whom} is not running: \`kubectl describe pod\` shows why`
  const running = new Set(parts.flatMap(({ address, state }) => (state === 'running' ? [address] : [])))
  const node = pods.find(({ node }) => !running.has(`${node}/kubelet`))?.node
  return node === undefined
    ? undefined
    : `the kubelet of ${node} is not running, so it cannot ${aimed.fault.action} ${whom}: \`kabuki chaos resume ${node}\` first`
}

export function imposeOnPods({ pods }: Conditions, { fault: { container }, hit }: Aimed<OfContainer>, effect: PodEffect): void {
  for (const choice of choicesOf(hit)) pods.push({ ...effect, pods: choice, ...(container !== undefined && { container }) })
}

/** Groups pod names by namespace to keep the list short, because every kubelet receives all of it. */
function choicesOf({ selections }: Hit): PodChoice[] {
  const named = new Map<string, string[]>()
  const labelled: PodChoice[] = []
  for (const { namespace, name, selector = '' } of selections) {
    if (name === undefined) labelled.push({ namespace, selector })
    else if (named.get(namespace)?.push(name) === undefined) named.set(namespace, [name])
  }
  return [...labelled, ...[...named].map(([namespace, names]) => ({ namespace, names }))]
}
