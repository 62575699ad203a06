// Decides from an object's state which components have to act on it next.

import type { ObjectState } from './history.js'
import { parseObjectName } from './names.js'

/** Something that an object needs. */
export interface Need {
  /**
   * The name of a replicated component or a controller, or the address of a kubelet. Absent if no component will act.
   */
  readonly component?: string
  /** A sentence with `{}` for the object. Without it, the need is only mentioned if its component cannot work. */
  readonly text?: string
  /** The need is left out if this other component cannot work either. */
  readonly unless?: string
}

const controllers = new Map([
  ['Deployment.apps', 'deployment-controller'],
  ['ReplicaSet.apps', 'replicaset-controller'],
  ['ReplicationController', 'replication-controller'],
  ['StatefulSet.apps', 'statefulset-controller'],
  ['DaemonSet.apps', 'daemonset-controller'],
  ['Service', 'endpointslice-controller'],
  ['Job.batch', 'job-controller'],
  ['CronJob.batch', 'cronjob-controller'],
  ['HorizontalPodAutoscaler.autoscaling', 'horizontal-pod-autoscaler'],
  ['PodDisruptionBudget.policy', 'disruption-controller']
])

const finalizerControllers = new Map([
  ['foregroundDeletion', 'garbage-collector'],
  ['orphan', 'garbage-collector'],
  ['kubernetes.io/pvc-protection', 'storage-protection-controller'],
  ['kubernetes.io/pv-protection', 'storage-protection-controller'],
  ['kubernetes.io/pv-controller', 'persistent-volume-binder'],
  ['batch.kubernetes.io/job-tracking', 'job-controller'],
  ['networking.k8s.io/service-cidr-finalizer', 'service-cidr-controller'],
  ['service.kubernetes.io/load-balancer-cleanup', 'service-controller'],
  ['resource.kubernetes.io/delete-protection', 'resource-claim-controller'],
  ['customresourcecleanup.apiextensions.k8s.io', 'apiserver']
])

export function needsOf(object: string, state: ObjectState, nodeState: ObjectState | undefined): Need[] {
  const { kind, group, name } = parseObjectName(object)
  const groupKind = group === '' ? kind : `${kind}.${group}`
  if (state.terminating !== undefined) return deletionNeeds(groupKind, state)
  if (groupKind === 'Pod') return podNeeds(state, nodeState)
  if (groupKind === 'Node')
    return [
      { component: `${name}/kubelet` },
      ...(state.Ready === 'True' ? [] : [{ component: 'node-lifecycle-controller' }])
    ]
  if (groupKind === 'PersistentVolumeClaim' && state.phase === 'Pending')
    return [{ component: 'persistent-volume-binder' }]
  const component = controllers.get(groupKind)
  return component === undefined ? [] : [{ component }]
}

function deletionNeeds(groupKind: string, { node, grace, finalizers }: ObjectState): Need[] {
  const needs: Need[] = []
  if (groupKind === 'Namespace')
    needs.push({ component: 'namespace-controller', text: '{} stays Terminating until it is empty.' })
  if (node !== undefined && grace !== undefined)
    needs.push(
      { component: `${node}/kubelet`, text: `{} stays Terminating until ${node}'s kubelet confirms.` },
      ...runtimeNeeds(node)
    )
  for (const finalizer of finalizers?.split(',') ?? []) {
    const component = finalizerControllers.get(finalizer)
    const text = `{} stays Terminating until its finalizer ${finalizer} is removed.`
    needs.push(
      component === undefined
        ? { text: `${text} No built-in controller does that: the one that added it must.` }
        : { component, text }
    )
  }
  return needs
}

function podNeeds({ node, gates, scheduler, phase, Ready }: ObjectState, nodeState: ObjectState | undefined): Need[] {
  if (phase === 'Succeeded' || phase === 'Failed') return []
  if (gates !== undefined) return [{ text: `{} is not scheduled until its scheduling gates are removed: ${gates}.` }]
  if (node === undefined)
    return [
      { component: 'scheduler', text: `{} stays Pending until ${scheduler ?? 'the scheduler'} assigns it to a node.` }
    ]
  if (nodeState !== undefined && nodeState.Ready !== 'True')
    return [{ component: `${node}/kubelet` }, ...runtimeNeeds(node), { component: 'node-lifecycle-controller' }]
  return [
    {
      component: `${node}/kubelet`,
      ...(Ready !== 'True' && { text: `{} is not ready until ${node}'s kubelet reports that it is.` })
    },
    ...runtimeNeeds(node)
  ]
}

const runtimeNeeds = (node: string): Need[] =>
  ['containers', 'runc'].map(runtime => ({ component: `${node}/${runtime}`, unless: `${node}/kubelet` }))
