// Cloud nodes: upstream's cloud-node, cloud-node-lifecycle and route controllers, for a cloud whose instances are the machines of this process.
//
// A node comes with a taint that keeps pods away until the cloud has said where it is. A node that is not ready is looked up: one whose instance is
// turned off gets a taint, one whose instance is gone is deleted. What has no instance here is left alone.

import { ask, type Flow, type Outcome, type Ref } from '../../../runtime/actor/index.js'
import { getOwn } from '../../../runtime/std/index.js'
import { type Recorder, resources } from '../../client/index.js'
import type { Node } from '../../kinds/index.js'
import { providedAddress } from '../../names/index.js'
import { findCondition, isBeingDeleted, setCondition } from '../../object/index.js'
import { type ControllerDefinition, type ControllerScope, doneIf, type Keep, type Reconciled } from '../controller.js'
import { readyStatus } from '../nodes/node-health.js'
import { initialized, isInitialized, type Taints, withoutShutdown, withShutdown } from './cloud-plan.js'

/** A machine, by whoever keeps its components running. None are left of one that is gone; those of one that is turned off are held. */
export interface Instance {
  children(): readonly { readonly state: string }[]
}

export const cloudNodeController: ControllerDefinition = {
  name: 'cloud-node-controller',
  interests: [{ resource: resources.nodes, wants: ({ metadata }) => metadata.annotations?.[providedAddress] !== undefined }],
  needs: [],
  start: scope => new CloudNodeController(scope)
}

const answerTimeoutMs = 2_000

const lookUp = (name: string): Flow<Outcome<ReturnType<Instance['children']>>> =>
  ask(`root/${name}` as string as Ref<Instance>, answerTimeoutMs, 'children')

class CloudNodeController {
  readonly #scope: ControllerScope
  readonly #recorder: Recorder
  readonly #nodes: Keep<Node>

  constructor(scope: ControllerScope) {
    this.#scope = scope
    this.#recorder = scope.recorder('cloud-node-controller')
    this.#nodes = scope.keep<Node>({ resource: resources.nodes, reconcile: node => this.#reconcile(node) })
  }

  *#reconcile(node: Node): Flow<Reconciled> {
    const { cloud, nodeMonitorPeriodMs } = this.#scope.options
    const { name = '' } = node.metadata
    if (cloud === undefined || isBeingDeleted(node)) return 'done'
    // The kubelet of an instance that was added later says its zone itself.
    const zone = node.metadata.labels?.['topology.kubernetes.io/zone'] ?? getOwn(cloud.zones, name)
    if (zone === undefined || (getOwn(cloud.zones, name) === undefined && !(yield* lookUp(name)).ok)) return 'done'
    if (!isInitialized(node)) return yield* this.#initialize(node, zone)
    if (readyStatus(node) === 'True') return yield* this.#taint(node, withoutShutdown(node))
    const found = yield* lookUp(name)
    this.#nodes.again(name, nodeMonitorPeriodMs)
    if (!found.ok) return 'done'
    if (found.value.length === 0) return yield* this.#remove(node)
    const isOff = found.value.every(({ state }) => state === 'held')
    return isOff ? yield* this.#taint(node, withShutdown(node)) : 'done'
  }

  *#initialize(node: Node, zone: string): Flow<Reconciled> {
    const { client, ctx } = this.#scope
    const { name = '', uid, resourceVersion } = node.metadata
    const { labels, spec } = initialized(node, zone)
    const made = yield* client.patch(resources.nodes, { name }, { metadata: { uid, resourceVersion, labels }, spec })
    if (!made.ok) return doneIf(made)
    this.#recorder.event({ kind: 'Node', name, uid: uid ?? '' }, 'Normal', 'Synced', 'Node synced successfully')
    // Every address here is one of the loopback interface: it needs no route.
    const reason = { reason: 'RouteCreated', message: 'RouteController created a route' }
    const conditions = setCondition([], { type: 'NetworkUnavailable', status: 'False', ...reason }, ctx.clusterMs)
    const patch = { status: { conditions } }
    if (findCondition(node.status?.conditions, 'NetworkUnavailable')?.status === 'False') return 'done'
    return doneIf(yield* client.patch(resources.nodes, { name }, patch, { type: 'strategic', subresource: 'status' }))
  }

  *#taint({ metadata }: Node, taints: Taints | undefined): Flow<Reconciled> {
    if (taints === undefined) return 'done'
    const { name, uid, resourceVersion } = metadata
    return doneIf(yield* this.#scope.client.patch(resources.nodes, { name }, { metadata: { uid, resourceVersion }, spec: { taints } }))
  }

  *#remove({ metadata }: Node): Flow<Reconciled> {
    const { name = '', uid = '' } = metadata
    const message = `Deleting node ${name} because it does not exist in the cloud provider`
    this.#recorder.event({ kind: 'Node', name, uid }, 'Normal', 'DeletingNode', message)
    return doneIf(yield* this.#scope.client.delete(resources.nodes, { name }, { preconditions: { uid } }), 'Conflict')
  }
}
