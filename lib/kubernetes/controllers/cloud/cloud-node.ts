// Implements upstream's cloud-node, cloud-node-lifecycle and route controllers for a cloud whose instances are the
// machines of this process.
//
// A new node has a taint that keeps pods off it until this controller has set its zone. When a node is not ready, the
// controller looks up its instance. It taints the node if the instance is shut down, and deletes the node if the
// instance is gone. Nodes that do not belong to this cloud are left alone.

import { ask, type Flow, type Outcome, type Ref } from '../../../runtime/actor/index.js'
import { getOwn } from '../../../runtime/std/index.js'
import { type EventRecorder, lastChangeOf, resources } from '../../client/index.js'
import type { Node } from '../../kinds/index.js'
import { providedNodeIpAnnotation } from '../../names/index.js'
import { findCondition, isBeingDeleted, setCondition } from '../../object/index.js'
import { events, rule } from '../../roles/index.js'
import {
  type ControllerDefinition,
  type ControllerScope,
  doneOrRetry,
  type ObjectReconciler,
  type ReconcileResult
} from '../controller-framework.js'
import { readyStatus } from '../nodes/node-health.js'
import {
  isInitialized,
  planNodeInitialization,
  type Taints,
  withoutShutdownTaint,
  withShutdownTaint
} from './node-labels-and-taints.js'

/**
 * The protocol of the supervisor that runs a machine's components. A removed machine has no children. In a machine that
 * is shut down, all children are in the state "held".
 */
export interface CloudInstance {
  children(): readonly { readonly state: string }[]
}

export const cloudNodeController: ControllerDefinition = {
  name: 'cloud-node-controller',
  extraRules: [rule('get patch delete', 'core', 'nodes'), rule('patch', 'core', 'nodes/status'), events],
  startTriggers: [
    {
      resource: resources.nodes,
      filter: ({ metadata }) => metadata.annotations?.[providedNodeIpAnnotation] !== undefined
    }
  ],
  start: scope => new CloudNodeController(scope)
}

const replyTimeoutMs = 2_000

const lookUpInstance = (name: string): Flow<Outcome<ReturnType<CloudInstance['children']>>> =>
  ask(`root/${name}` as string as Ref<CloudInstance>, replyTimeoutMs, 'children')

class CloudNodeController {
  readonly #scope: ControllerScope
  readonly #recorder: EventRecorder
  readonly #nodes: ObjectReconciler<Node>

  constructor(scope: ControllerScope) {
    this.#scope = scope
    this.#recorder = scope.recorder('cloud-node-controller')
    this.#nodes = scope.reconcileEach<Node>({ resource: resources.nodes, reconcile: node => this.#reconcile(node) })
  }

  *#reconcile(node: Node): Flow<ReconcileResult> {
    const { cloud, nodeMonitorPeriodMs } = this.#scope.options
    const { name = '' } = node.metadata
    if (cloud === undefined || isBeingDeleted(node)) return 'done'
    // An instance that was added after startup is not in the configured zones. Its kubelet sets the zone label itself.
    const zone = node.metadata.labels?.['topology.kubernetes.io/zone'] ?? getOwn(cloud.zones, name)
    if (zone === undefined || (getOwn(cloud.zones, name) === undefined && !(yield* lookUpInstance(name)).ok))
      return 'done'
    if (!isInitialized(node)) return yield* this.#initialize(node, zone)
    if (readyStatus(node) === 'True') return yield* this.#setTaints(node, withoutShutdownTaint(node))
    const instance = yield* lookUpInstance(name)
    this.#nodes.requeue(name, nodeMonitorPeriodMs)
    if (!instance.ok) return 'done'
    if (instance.value.length === 0) return yield* this.#deleteNode(node)
    const isShutDown = instance.value.every(({ state }) => state === 'held')
    return isShutDown ? yield* this.#setTaints(node, withShutdownTaint(node)) : 'done'
  }

  *#initialize(node: Node, zone: string): Flow<ReconcileResult> {
    const { client, ctx } = this.#scope
    const { name = '', uid, resourceVersion } = node.metadata
    const { labels, spec } = planNodeInitialization(node, zone)
    const patched = yield* client.patch(resources.nodes, { name }, { metadata: { uid, resourceVersion, labels }, spec })
    if (!patched.ok) return doneOrRetry(patched)
    this.#recorder.event({ kind: 'Node', name, uid: uid ?? '' }, 'Normal', 'Synced', 'Node synced successfully')
    // All addresses are on the loopback interface, so no route has to be created.
    const reason = { reason: 'RouteCreated', message: 'RouteController created a route' }
    const conditions = setCondition([], { type: 'NetworkUnavailable', status: 'False', ...reason }, ctx.clusterMs)
    const patch = { status: { conditions } }
    if (findCondition(node.status?.conditions, 'NetworkUnavailable')?.status === 'False') return 'done'
    return doneOrRetry(
      yield* client.patch(resources.nodes, { name }, patch, { type: 'strategic', subresource: 'status' })
    )
  }

  *#setTaints({ metadata }: Node, taints: Taints | undefined): Flow<ReconcileResult> {
    if (taints === undefined) return 'done'
    const { name, uid, resourceVersion } = metadata
    return doneOrRetry(
      yield* this.#scope.client.patch(
        resources.nodes,
        { name },
        { metadata: { uid, resourceVersion }, spec: { taints } }
      )
    )
  }

  *#deleteNode({ metadata }: Node): Flow<ReconcileResult> {
    const { name = '', uid = '' } = metadata
    const message = `Deleting node ${name} because it does not exist in the cloud provider`
    this.#recorder.event({ kind: 'Node', name, uid }, 'Normal', 'DeletingNode', message)
    const why = {
      reason: 'it was not ready, and the cloud no longer had its instance',
      causes: [lastChangeOf({ metadata }, 'Ready')]
    }
    const deletion = this.#scope.client.delete(resources.nodes, { name }, { preconditions: { uid } })
    return doneOrRetry(yield* this.#scope.because(why, deletion), 'Conflict')
  }
}
