// Finds the workloads that an operator in the manifests creates, once they have started.

import type { Pod, Service } from '../../../kubernetes/kinds/index.js'
import { controllerOf } from '../../../kubernetes/object/index.js'
import { firstNames, formatDuration, getOwn } from '../../../runtime/std/index.js'
import type { TracedObject } from '../../../runtime/trace/index.js'
import { objectName, serviceName, workloadName } from '../diagnosis/index.js'
import { type ExperimentApiClient, type ExperimentHost, isHealthy, sleep, type Task } from '../experiment/index.js'
import { objectsOf, podSpecOf, readyWithinMs, type Workload } from './application.js'
import type { Setup } from './setup/setup.js'

const pollMs = 500
/**
 * An operator has finished if nothing changes for this long. With a custom resource, it gets longer to create its first
 * pod.
 */
const quietMs = { usual: 5_000, afterPod: 10_000, firstPod: 30_000 }
const listedNamesMax = 3
/** Such a label has another value in each cluster or revision. */
const unstableLabelPattern = /hash|revision|uid|generation|[\da-f]{8}-[\da-f]{4}/i
const builtInServices = ['service/kubernetes', 'service/kube-dns.kube-system']

export const isOfApplication = (service: Service): boolean => !builtInServices.includes(serviceName(service))

/** Groups the pods that no manifest accounts for by their owner. Each group has the labels that its pods share. */
export function groupCreatedPods(pods: readonly Pod[], known: ReadonlySet<string>): Workload[] {
  const groups = new Map<string, Pod[]>()
  for (const pod of pods) {
    const isLasting = controllerOf(pod)?.kind !== 'Job' && !['Succeeded', 'Failed'].includes(pod.status?.phase ?? '')
    if (isLasting && !known.has(workloadName(pod))) groups.getOrInsert(workloadName(pod), []).push(pod)
  }
  return [...groups].flatMap(([owner, members]): Workload[] => {
    const first = members[0] as Pod
    const labels = Object.entries(first.metadata.labels ?? {}).filter(
      ([key, value]) =>
        !unstableLabelPattern.test(`${key}=${value}`) &&
        members.every(({ metadata }) => getOwn(metadata.labels ?? {}, key) === value)
    )
    const controller = controllerOf(first)
    if (labels.length === 0 || controller === undefined)
      return members.map(pod => ({ ...pod, isCreated: true }) as Workload)
    const isDeployment = owner.startsWith('deployment/')
    const metadata = {
      name: isDeployment ? controller.name.replace(/-\w+$/, '') : controller.name,
      namespace: first.metadata.namespace as string
    }
    const spec = {
      replicas: members.length,
      template: { metadata: { labels: Object.fromEntries(labels) }, spec: first.spec }
    }
    return [
      {
        apiVersion: controller.apiVersion,
        kind: isDeployment ? 'Deployment' : controller.kind,
        metadata,
        spec,
        isCreated: true
      }
    ]
  })
}

/** Throws an Error if they do not become ready. */
export function* awaitCreatedWorkloads(
  host: ExperimentHost,
  client: ExperimentApiClient,
  { manifests, settings }: Setup
): Task<Workload[]> {
  const objects = objectsOf(manifests)
  // Only a real program with a role can create anything.
  if (settings.runtime !== 'runc' || !objects.some(({ kind }) => kind.endsWith('RoleBinding'))) return []
  const hasCustomResource = objectsOf(manifests, 'CustomResourceDefinition').some(({ spec }) =>
    objects.some(({ kind }) => kind === spec.names.kind)
  )
  const [known, startedMs, withinMs] = [
    new Set(objects.filter(podSpecOf).map(objectName)),
    host.nowMs(),
    readyWithinMs([], settings)
  ]
  for (let [changedMs, previous] = [startedMs, '']; ; yield* sleep(host, pollMs)) {
    const pods = (yield* client.listAll<Pod>('pods')).filter(pod => !known.has(workloadName(pod)))
    const created = groupCreatedPods(pods, known)
    const unready = groupCreatedPods(
      pods.filter(pod => !isHealthy(pod as unknown as TracedObject)),
      known
    )
    const [state, isLate] = [pods.map(({ metadata }) => metadata.uid).join(), host.nowMs() >= startedMs + withinMs]
    const hasRunningJob = pods.some(
      pod => controllerOf(pod)?.kind === 'Job' && ['Pending', 'Running'].includes(pod.status?.phase ?? '')
    )
    if (state !== previous || unready.length > 0 || hasRunningJob) [changedMs, previous] = [host.nowMs(), state]
    if (isLate && unready.length > 0)
      throw new Error(
        `the pods that the application created are not ready after ${formatDuration(withinMs)} without faults: ${firstNames(unready.map(objectName), listedNamesMax)}`
      )
    if (
      isLate ||
      host.nowMs() >= changedMs + quietMs[created.length > 0 ? 'afterPod' : hasCustomResource ? 'firstPod' : 'usual']
    )
      return created
  }
}
