// Proposes a patch for each cause that has a usual fix. A pod that may hold data gets neither more replicas nor a
// rolling update, because no scenario could show the harm.

import type { Container, PodDisruptionBudget, PodSpec, Service } from '../../../../kubernetes/kinds/index.js'
import { findingId } from '../../../findings/index.js'
import type { ManifestObject } from '../../../manifests/index.js'
import { type DiagnosedCause, isCoveredBy, isSelectedBy, objectName, secondCopyRisk } from '../../diagnosis/index.js'
import { servingContainerOf } from '../../probe/index.js'
import { isWorkload } from '../application.js'
import { probeablePorts } from '../choose-probe.js'
import { originOf } from '../custom-workloads.js'
import { isAutoscalerOf } from '../manifests.js'
import type { Change, Patch } from './patch.js'

interface Subject {
  readonly cause: DiagnosedCause
  readonly objects: readonly ManifestObject[]
  readonly workload: ManifestObject
  readonly spec: PodSpec
  readonly replicas: number
  readonly mayRunTwice: boolean
  readonly isStuck: boolean
}

type Proposal = (subject: Subject) => Change | undefined

const preStopSeconds = 5

const edit = (
  { apiVersion, kind, metadata: { name = '', namespace } }: ManifestObject,
  fields: object
): ManifestObject => ({
  ...{ apiVersion, kind, metadata: { name, ...(namespace && { namespace }) } },
  ...fields
})
const editPods = ({ workload }: Subject, spec: object): ManifestObject =>
  edit(workload, { spec: { template: { spec } } })
const objectOf = ({ objects, cause }: Subject): ManifestObject | undefined =>
  objects.find(object =>
    [object, { ...object, metadata: { name: object.metadata.name ?? '' } }].some(
      each => objectName(each) === cause.subject
    )
  )

/** A second budget, or one that selects the pods of other workloads too, would block drains. */
function newBudgets({ objects, workload }: Subject): ManifestObject[] {
  const type = { apiVersion: 'policy/v1', kind: 'PodDisruptionBudget' }
  const budget = edit(
    { ...workload, ...type },
    { spec: { maxUnavailable: 1, unhealthyPodEvictionPolicy: 'AlwaysAllow', selector: workload.spec.selector } }
  )
  const covers = (one: ManifestObject, { metadata, spec }: ManifestObject): boolean =>
    isCoveredBy(
      one as unknown as PodDisruptionBudget,
      metadata.namespace,
      (spec?.jobTemplate?.spec ?? spec)?.template?.metadata?.labels
    )
  const conflicts = (object: ManifestObject): boolean =>
    object.kind === type.kind
      ? covers(object, workload) || objectName(object) === objectName(budget)
      : object !== workload && covers(budget, object)
  return objects.some(conflicts) ? [] : [budget]
}

/** The constraints are only preferences, so they cannot leave a pod without a node. */
function spreadEdits(subject: Subject): ManifestObject[] {
  const topologySpreadConstraints = ['topology.kubernetes.io/zone', 'kubernetes.io/hostname']
    .filter(key => !subject.spec.topologySpreadConstraints?.some(({ topologyKey }) => topologyKey === key))
    .map(topologyKey => ({
      maxSkew: 1,
      topologyKey,
      whenUnsatisfiable: 'ScheduleAnyway',
      labelSelector: subject.workload.spec.selector
    }))
  return topologySpreadConstraints.length === 0 ? [] : [editPods(subject, { topologySpreadConstraints })]
}

const servicesOf = ({ objects, workload: { metadata, spec } }: Subject): Service[] =>
  (objects.filter(({ kind }) => kind === 'Service') as unknown as Service[]).filter(service =>
    isSelectedBy(service, metadata.namespace, spec.template.metadata?.labels)
  )

const addReplica: Proposal = subject => {
  const { workload, objects, mayRunTwice, isStuck } = subject
  const autoscaler = objects.find(object => isAutoscalerOf(object, objectName(workload)))
  if (workload.kind !== 'Deployment' || !mayRunTwice || isStuck || autoscaler?.spec.maxReplicas < 2) return undefined
  // The clients of a headless Service address each pod, as a scraper does, so a second one is not a spare.
  if (servicesOf(subject).every(({ spec }) => spec.clusterIP === 'None')) return undefined
  const additions = newBudgets(subject)
  const minimum = autoscaler?.kind === 'ScaledObject' ? { minReplicaCount: 2 } : { minReplicas: 2 }
  const scaling = autoscaler
    ? [edit(autoscaler, { spec: minimum }), edit(workload, { spec: { replicas: null } })]
    : [edit(workload, { spec: { replicas: 2 } })]
  return {
    description: `Run two replicas in different zones${additions.length > 0 ? ', with a PodDisruptionBudget' : ''}. This assumes that the program tolerates two copies.`,
    ...{ edits: [...scaling, ...spreadEdits(subject)], additions, addsPods: true }
  }
}

const addBudget: Proposal = subject => ({
  description: 'Add a PodDisruptionBudget with maxUnavailable: 1.',
  edits: [],
  additions: newBudgets(subject),
  onlyConcerns: 'eviction'
})

const spread: Proposal = subject =>
  subject.cause.obstacle === undefined
    ? addBudget(subject)
    : {
        description: 'Spread the pods over zones and nodes.',
        edits: spreadEdits(subject),
        additions: newBudgets(subject)
      }

const rollWithoutGap: Proposal = ({ workload, mayRunTwice }) => {
  if (workload.kind !== 'Deployment' || !mayRunTwice) return undefined
  const strategy = { type: 'RollingUpdate', rollingUpdate: { maxSurge: '25%', maxUnavailable: 0 } }
  return {
    description: 'Roll out with maxUnavailable: 0. This assumes that two versions can run at once.',
    edits: [edit(workload, { spec: { strategy } })],
    addsPods: true,
    onlyConcerns: 'rollout'
  }
}

const stopOldPodFirst: Proposal = ({ workload, replicas, cause: { obstacle } }) => {
  if (workload.kind !== 'Deployment' || obstacle === 'other') return undefined
  if (replicas > 1)
    return {
      description: 'Stop one old pod before each new one starts.',
      edits: [edit(workload, { spec: { strategy: { rollingUpdate: { maxSurge: 0, maxUnavailable: 1 } } } })],
      onlyConcerns: 'rollout'
    }
  return {
    description: 'Use the Recreate strategy. Each rollout then has a short outage.',
    edits: [edit(workload, { spec: { strategy: { type: 'Recreate', rollingUpdate: null } } })],
    tradeOffs: ['one-replica', 'rollout-stops-all'],
    onlyConcerns: 'rollout'
  }
}

const unblockBudget: Proposal = subject => {
  const [
    {
      cause: { obstacle },
      workload,
      spec,
      replicas,
      mayRunTwice
    },
    budget
  ] = [subject, objectOf(subject)]
  if (budget === undefined) return undefined
  if (obstacle === 'spread') {
    const strict =
      spec.topologySpreadConstraints?.filter(({ whenUnsatisfiable }) => whenUnsatisfiable === 'DoNotSchedule') ?? []
    const topologySpreadConstraints = strict.map(({ topologyKey, whenUnsatisfiable }) => ({
      topologyKey,
      whenUnsatisfiable,
      nodeTaintsPolicy: 'Honor'
    }))
    return {
      description: 'Set nodeTaintsPolicy: Honor, so that the spread ignores a cordoned node.',
      edits: [editPods(subject, { topologySpreadConstraints })]
    }
  }
  if (obstacle === 'foreign-pods') {
    const matchExpressions = [
      ...(budget.spec.selector.matchExpressions ?? []),
      { key: 'job-name', operator: 'DoesNotExist' }
    ]
    return {
      description: 'Leave the pods of Jobs out of the budget.',
      edits: [edit(budget, { spec: { selector: { ...budget.spec.selector, matchExpressions } } })],
      onlyConcerns: 'eviction'
    }
  }
  if (obstacle !== 'strict-budget' || !mayRunTwice) return undefined
  const [loosened, more] = [edit(budget, { spec: { maxUnavailable: 1, minAvailable: null } }), addReplica(subject)]
  const description = `Set maxUnavailable: 1 in the budget of this ${workload.kind}.`
  return replicas > 1
    ? { description, edits: [loosened], onlyConcerns: 'eviction' }
    : more && { ...more, description: `${description} ${more.description}`, edits: [loosened, ...more.edits] }
}

const delayStop: Proposal = subject => {
  const { containers: all, terminationGracePeriodSeconds: grace } = subject.spec
  const hasty = all.filter(
    ({ lifecycle }) => !lifecycle?.preStop || (lifecycle.preStop.sleep?.seconds ?? preStopSeconds) < preStopSeconds
  )
  const containers = hasty.map(({ name }) => ({ name, lifecycle: { preStop: { sleep: { seconds: preStopSeconds } } } }))
  return {
    description: `Sleep ${preStopSeconds}s in a preStop hook, and add that to the grace period. This needs Kubernetes 1.30.`,
    edits:
      hasty.length === 0
        ? []
        : [editPods(subject, { containers, terminationGracePeriodSeconds: (grace ?? 30) + preStopSeconds })],
    onlyConcerns: 'stop'
  }
}

/** The members of a StatefulSet may need their DNS names before they listen, and those exist only for ready pods. */
const addReadinessProbe: Proposal = subject => {
  const [port] = servicesOf(subject)
    .flatMap(probeablePorts)
    .map(each => each.targetPort || each.port)
  const { name, readinessProbe } = servingContainerOf(subject, port)
  if (port === undefined || readinessProbe || subject.workload.kind === 'StatefulSet') return undefined
  return {
    description: "Add a TCP readiness probe for the Service's port.",
    edits: [editPods(subject, { containers: [{ name, readinessProbe: { tcpSocket: { port }, periodSeconds: 5 } }] })]
  }
}

const addStartupProbe: Proposal = subject => {
  const withProbe = ({ name, livenessProbe }: Container): object => ({
    name,
    startupProbe: { ...livenessProbe, periodSeconds: 10, failureThreshold: 30 }
  })
  const containers = subject.spec.containers
    .filter(({ livenessProbe, startupProbe }) => livenessProbe && !startupProbe)
    .map(withProbe)
  if (containers.length === 0 || !/refused|does not listen/.test(subject.cause.text)) return undefined
  return { description: 'Add a startup probe that allows five minutes.', edits: [editPods(subject, { containers })] }
}

const removeReplicas: Proposal = ({ workload }) => ({
  description:
    'Remove `replicas`. The first apply without it may scale to one pod, so run `kubectl apply set-last-applied` before it.',
  edits: [edit(workload, { spec: { replicas: null } })],
  onlyConcerns: 'apply'
})

/** In a namespace that it shares, the exemption would also stop the webhook from checking other pods. */
const exemptOwnNamespace: Proposal = subject => {
  const configuration = objectOf(subject)
  const failing: ManifestObject[] =
    configuration?.webhooks.filter(({ failurePolicy }: ManifestObject) => failurePolicy !== 'Ignore') ?? []
  const isShared = (namespace = 'default'): boolean =>
    /^(default|kube-system)$/.test(namespace) ||
    subject.objects.filter(object => isWorkload(object) && object.metadata.namespace === namespace).length !== 1
  if (configuration === undefined || failing.some(({ clientConfig }) => isShared(clientConfig.service?.namespace)))
    return undefined
  const webhooks = failing
    .filter(({ rules }) => rules?.some(({ resources }: ManifestObject) => /pods|\*/.test(resources)))
    .map(({ name, namespaceSelector, clientConfig }) => {
      const exemption = {
        key: 'kubernetes.io/metadata.name',
        operator: 'NotIn',
        values: [clientConfig.service.namespace]
      }
      return {
        name,
        namespaceSelector: { matchExpressions: [...(namespaceSelector?.matchExpressions ?? []), exemption] }
      }
    })
  return {
    description:
      "Exempt the webhook's own namespace. This assumes that nothing else runs there, and that only administrators can write to it.",
    edits: [edit(configuration, { webhooks })]
  }
}

/** In a rolling update, these patches keep the old and the new pod running side by side for longer. */
const unlessSingleton =
  (propose: Proposal): Proposal =>
  subject =>
    subject.mayRunTwice || subject.replicas > 1 || subject.workload.kind !== 'Deployment' ? propose(subject) : undefined

const proposals: Partial<Record<DiagnosedCause['id'], Proposal>> = {
  'one-replica': addReplica,
  'one-node': spread,
  'one-zone': spread,
  'no-budget': addBudget,
  'budget-blocks-drain': unblockBudget,
  'rollout-stops-all': rollWithoutGap,
  'rollout-stuck': stopOldPodFirst,
  'traffic-after-stopping': unlessSingleton(delayStop),
  'traffic-before-listening': unlessSingleton(addReadinessProbe),
  'liveness-probe': addStartupProbe,
  'replicas-reset': removeReplicas,
  'webhook-blocks-pods': exemptOwnNamespace
}

/**
 * Two copies of a controller do everything twice, unless they elect a leader. A role from elsewhere may allow anything.
 */
function mayBeController({ serviceAccountName }: PodSpec, objects: readonly ManifestObject[]): boolean {
  const writes = ({ resources, verbs }: ManifestObject): boolean =>
    /create|update|patch|delete|\*/.test(verbs) &&
    resources?.some((name: string) => !/(^events|^leases|reviews|\/status)$/.test(name))
  return objects
    .filter(
      ({ kind, subjects }) =>
        kind.endsWith('RoleBinding') &&
        subjects?.some(({ name }: ManifestObject) => name === (serviceAccountName ?? 'default'))
    )
    .some(
      ({ roleRef }) =>
        objects
          .find(({ kind, metadata }) => kind === roleRef?.kind && metadata.name === roleRef.name)
          ?.rules?.some(writes) ?? true
    )
}

export const idOf = ({ id, subject }: DiagnosedCause): string => findingId(id, subject)
export const workloadOf = ({ workload, subject }: DiagnosedCause): string => workload ?? subject

export function proposePatches(causes: readonly DiagnosedCause[], objects: readonly ManifestObject[]): Patch[] {
  return [...new Map(causes.toReversed().map(cause => [idOf(cause), cause])).values()].reverse().flatMap(cause => {
    const name = workloadOf(cause)
    const workload = objects.find(object => object.apiVersion === 'apps/v1' && objectName(object) === name)
    // Kustomize cannot merge these patches into a custom resource.
    if (workload === undefined || originOf(workload) !== undefined) return []
    const {
      replicas,
      template: { spec }
    } = workload.spec
    const isStuck = causes.some(({ id, subject }) => id === 'rollout-stuck' && subject === name)
    const change = proposals[cause.id]?.({
      cause,
      objects,
      workload,
      spec,
      replicas: replicas ?? 1,
      isStuck,
      mayRunTwice: secondCopyRisk(spec, workload) === undefined && (replicas > 1 || !mayBeController(spec, objects))
    })
    return change === undefined || change.edits.length + (change.additions?.length ?? 0) === 0
      ? []
      : { ...change, findingId: idOf(cause), workload: name }
  })
}
