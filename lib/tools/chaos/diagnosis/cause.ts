// The causes that a diagnosis can name.

export interface Cause {
  readonly id: AvoidableCauseId | keyof typeof costs
  /** True if other manifests could avoid it. Only such a cause fails a run. */
  readonly isAvoidable: boolean
  /** The object to change, such as `deployment/web`. It is empty for a cost of Kubernetes. */
  readonly subject: string
  readonly text: string
  /** The workload that it concerns, if that is not the subject. */
  readonly workload?: string
  readonly obstacle?: Obstacle
  /** What Kubernetes said about it. */
  readonly detail?: string
  /** When its longest outage began, or else when it was seen. */
  readonly atMs?: number
}

/** What kept a pod from being created, started or evicted. */
export type Obstacle =
  | 'webhook'
  | 'quota'
  | 'disk'
  | 'spread'
  | 'scheduling'
  | 'start-order'
  | 'toleration'
  | 'lost-node'
  | 'strict-budget'
  | 'foreign-pods'
  | 'several-budgets'
  | 'other'

type AvoidableCauseId =
  | 'one-replica'
  | 'one-node'
  | 'one-zone'
  | 'no-budget'
  | 'budget-blocks-drain'
  | 'drain-stuck'
  | 'rollout-stuck'
  | 'never-recovers'
  | 'webhook-blocks-pods'
  | 'replicas-reset'
  | 'no-local-pod'
  | 'unready-endpoints'
  | 'selects-other-pods'
  | 'selector-changes'
  | 'traffic-after-stopping'
  | 'traffic-before-listening'
  | 'liveness-probe'
  | 'startup-probe'
  | 'rollout-stops-all'
  | 'no-controller'
  | 'loses-data'
  | 'container-exits'
  | 'overloaded-pod'
  | 'no-ready-pod'
  | 'unexplained'

/**
 * The ordinary causes cost calls for a while, and the report gives each kind only this line. Every other cause is
 * important, and comes first with its details: it blocks a rollout or a drain, loses data, or never ends by itself.
 */
export const ordinaryCauses: Readonly<Partial<Record<Cause['id'], string>>> = {
  'one-replica': 'A Service fails with its only pod.',
  'one-node': 'All replicas ran on one node.',
  'one-zone': 'All replicas ran in one zone.',
  'no-budget': 'Without a PodDisruptionBudget, drains took all pods.',
  'rollout-stops-all': 'All old pods stopped before a new one was ready.',
  'traffic-after-stopping': 'Pods stop too early without a preStop sleep.',
  'traffic-before-listening': 'Pods were ready before they listened.',
  'unready-endpoints': 'A Service sent calls to pods that were not ready.',
  'selector-changes': 'A Service selects a label that a rollout changes.',
  'replicas-reset': 'Applying `replicas` stopped the pods of an autoscaler.',
  'no-local-pod': 'A Service failed on a node without a ready pod.',
  'liveness-probe': 'A liveness probe restarted a running container.',
  'startup-probe': 'A startup probe restarted a running container.',
  'container-exits': 'A container exited although no fault hit it.',
  'overloaded-pod': 'A pod got more calls than it could serve.',
  'no-ready-pod': 'Pods that no failure had hit were not ready.',
  unexplained: 'Calls failed although the pods were ready.'
}

const costs = {
  'node-detection': 'A Service sends calls to the pods of a lost node until Kubernetes notices the loss.',
  'endpoint-update': 'A Service sends calls to a pod that has stopped until its endpoint is removed.',
  'client-node': 'A client fails while its own node is lost, and until that node has its Service rules again.',
  'network-split': 'Kubernetes does not notice that nodes cannot reach each other, so calls between them fail.',
  'cluster-restart': 'Nothing responds while all nodes restart.',
  'all-pods-replaced': 'Nothing responds while all pods are replaced at once.',
  'dns-outage': 'Calls that need a name lookup fail while DNS is down.',
  'api-outage': 'An application that elects its primary through the API stops while the API is down.',
  failover: 'A Service that follows a primary fails until the application has chosen a new one.',
  'single-pod-service': 'A Service that selects one of several replicas, such as a primary, fails with that pod.',
  'unready-addresses': 'A Service with publishNotReadyAddresses also sends calls to pods that are not ready.'
}

export const avoidable = (
  id: AvoidableCauseId,
  subject: string,
  text: string,
  more: Pick<Cause, 'workload' | 'obstacle' | 'detail' | 'atMs'> = {}
): Cause => ({ id, isAvoidable: true, subject, text, ...more })

export const cost = (id: keyof typeof costs): Cause => ({ id, isAvoidable: false, subject: '', text: costs[id] })
