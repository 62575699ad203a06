// Creates the Pod that a program would be in a real cluster, with the ReplicaSet and the Deployment that own it.
//
// The Pod names a scheduler that does not exist, and we write its status. It is therefore on no node: no kubelet runs
// its image, and nothing evicts it. It has no address, so no Service leads to it. Its name is the same in every
// cluster.

import { controllerReference, safeEncode } from '../../kubernetes/object/index.js'
import { getOwn } from '../../runtime/std/index.js'
import type { Client, KubernetesObject } from '../client.js'
import { ignoreStatus } from './apply-installation.js'
import { containersOf, type OperatorDeployment, resolveVariables, variablesFromField } from './operator-deployment.js'

type Variables = Readonly<Record<string, string>>

export interface ProgramPod {
  readonly name: string
  /** Creates the Pod unless it exists, and returns the variables of its container, except those in `overrides`. */
  prepare(overrides: Variables, mountedPaths?: readonly string[]): Promise<Variables>
  /** Returns a Pod with another name, because replicas use their names to elect a leader. */
  replica(): ProgramPod
}

const schedulerName = 'kabuki-program'
const programAnnotation = 'kabuki.dev/program'
const templateHash = '6b7f9c5d84'
/** This leaves room for the hash and the suffix in a host name of 63 characters. */
const baseNameLengthMax = 46

/** Returns whether the object is a program's Pod or one of its owners. */
export const isProgramObject = ({ metadata, spec }: KubernetesObject): boolean =>
  metadata.annotations?.[programAnnotation] !== undefined &&
  (spec?.template?.spec ?? spec)?.schedulerName === schedulerName

const replicaSetName = ({ metadata }: KubernetesObject): string =>
  `${metadata.name?.slice(0, baseNameLengthMax)}-${templateHash}`

/** If `env` sets the variable that holds the Pod's name, the Pod gets that name. */
export function programPodName({ workload, container }: OperatorDeployment, env: Variables, ordinal = 0): string {
  const given = variablesFromField(container, 'metadata.name').map(name => getOwn(env, name) ?? '')
  const generated =
    workload.kind === 'StatefulSet'
      ? `${workload.metadata.name}-${ordinal}`
      : `${replicaSetName(workload)}-${safeEncode(`${73_150 + ordinal}`)}`
  return given.find(name => ordinal === 0 && /^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$/.test(name)) ?? generated
}

export function createProgramPod(client: Client, deployment: OperatorDeployment, env: Variables): ProgramPod {
  const { workload } = deployment
  let count = 0
  const next = (): ProgramPod => {
    const ordinal = count++
    const name = programPodName(deployment, env, ordinal)
    const prepare = async (overrides: Variables, mountedPaths?: readonly string[]): Promise<Variables> => {
      const pod = await ensurePod(client, workload, name, ordinal > 0).catch((error: Error) => {
        throw new Error(
          `deployment: the Pod of ${workload.kind} ${workload.metadata.name} cannot be created: ${error.message}`,
          {
            cause: error
          }
        )
      })
      const [node] = await client.list('v1', 'Node')
      return { HOSTNAME: name, ...resolveVariables(deployment, overrides, mountedPaths, pod, node).values }
    }
    return { name, prepare, replica: next }
  }
  return next()
}

/** Removes the fields that would place the pod on a node, or that refer to classes which the cluster may lack. */
function templateOf(workload: KubernetesObject): Pick<KubernetesObject, 'metadata' | 'spec'> {
  const { template, volumeClaimTemplates } = workload.spec
  const { nodeName: _, priorityClassName: _priority, runtimeClassName: _runtime, ...spec } = template.spec
  const claims = (volumeClaimTemplates ?? []).map(({ metadata }: KubernetesObject) => ({
    name: metadata.name,
    emptyDir: {}
  }))
  return {
    metadata: {
      // The labels may be left to kustomize, and a selector must not be empty.
      labels: template.metadata?.labels ?? { [programAnnotation]: replicaSetName(workload) },
      annotations: { ...template.metadata?.annotations, [programAnnotation]: 'true' }
    },
    spec: { ...spec, schedulerName, containers: containersOf(workload), volumes: [...(spec.volumes ?? []), ...claims] }
  }
}

/**
 * Each object is created before its owner, because the owner's controller would otherwise create one with a random
 * name.
 */
async function ensurePod(
  client: Client,
  workload: KubernetesObject,
  name: string,
  isReplica: boolean
): Promise<KubernetesObject> {
  const { namespace = 'default' } = workload.metadata
  const reference = { apiVersion: 'v1', kind: 'Pod', metadata: { name, namespace } }
  const existing = await client.read(reference).catch(ignoreStatus(404))
  if (existing !== undefined) return existing
  const { metadata, spec } = templateOf(workload)
  const account = spec.serviceAccountName || spec.serviceAccount || 'default'
  await ensure(client, { apiVersion: 'v1', kind: 'ServiceAccount', metadata: { name: account, namespace } })
  // The ReplicaSet wants one pod and would delete a second. So it neither selects nor controls the Pod of a replica.
  const labels = { ...metadata.labels, ...(!isReplica && { 'pod-template-hash': templateHash }) }
  const generateName = `${replicaSetName(workload)}-`
  const pod = await client.create<KubernetesObject>({
    ...reference,
    metadata: { ...metadata, name, namespace, generateName, labels },
    spec
  })
  await client.request(
    'PATCH',
    `/api/v1/namespaces/${namespace}/pods/${name}/status`,
    { status: runningStatus(pod) },
    'application/merge-patch+json'
  )
  if (workload.kind === 'Deployment') await setOwner(client, pod, await ensureOwners(client, workload), !isReplica)
  return pod
}

/** Resolves to the ReplicaSet. The Deployment is paused, so that a change to it does not replace the Pod. */
async function ensureOwners(client: Client, workload: KubernetesObject): Promise<KubernetesObject> {
  const template = templateOf(workload)
  const owner = (kind: string, metadata: object, labels: Variables, spec = {}): KubernetesObject => ({
    apiVersion: 'apps/v1',
    kind,
    metadata: {
      ...workload.metadata,
      annotations: { ...workload.metadata.annotations, [programAnnotation]: 'true' },
      ...metadata
    },
    spec: {
      ...spec,
      replicas: 1,
      selector: { matchLabels: labels },
      template: { ...template, metadata: { ...template.metadata, labels } }
    }
  })
  const labels = { ...template.metadata.labels, 'pod-template-hash': templateHash }
  const replicaSet = await ensure(
    client,
    owner('ReplicaSet', { name: replicaSetName(workload), labels, ownerReferences: [] }, labels)
  )
  const deployment = await ensure(
    client,
    owner('Deployment', { ownerReferences: [] }, template.metadata.labels, { paused: true })
  )
  await setOwner(client, replicaSet, deployment, true)
  return replicaSet
}

const ensure = async (client: Client, object: KubernetesObject): Promise<KubernetesObject> =>
  (await client.create(object).catch(ignoreStatus(409))) ?? client.read(object)

function setOwner(
  client: Client,
  object: KubernetesObject,
  owner: KubernetesObject,
  controller: boolean
): Promise<unknown> {
  const { name = '', namespace = '' } = object.metadata
  const ownerReferences = [{ ...controllerReference(owner), controller }]
  return client.patch({
    apiVersion: object.apiVersion,
    kind: object.kind,
    metadata: { name, namespace, ownerReferences }
  })
}

function runningStatus({ metadata, spec }: KubernetesObject): object {
  const startedAt = metadata.creationTimestamp
  const running = { imageID: '', ready: true, started: true, restartCount: 0, state: { running: { startedAt } } }
  return {
    phase: 'Running',
    startTime: startedAt,
    conditions: ['Initialized', 'ContainersReady', 'Ready'].map(type => ({
      type,
      status: 'True',
      lastTransitionTime: startedAt
    })),
    containerStatuses: spec.containers.map(({ name, image }: Variables) => ({ name, image, ...running }))
  }
}
