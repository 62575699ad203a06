// Records when and why one Service loses its last ready endpoint, and when it has one again.
//
// A Service has no endpoint only once all of its pods have failed, so the earlier failures are causes too. A pod that
// was replaced is not.

import type { Attribution, Cause } from '../../../runtime/actor/index.js'
import { type ClientContext, deletionOf, type Hold, lastChangeOf } from '../../client/index.js'
import type { EndpointSlice, Pod, Service } from '../../kinds/index.js'
import { controllerOf, historyNameOf, matchesLabels, selectorOfMap } from '../../object/index.js'
import {
  causeOfExclusion,
  describeTargetPorts,
  type EndpointState,
  type Exclusion,
  exclusionOf,
  formatSelector,
  holdOfUnservedPort,
  holdWithoutEndpoints,
  podCausesMax,
  readyUidsOf
} from './endpoint-reasons.js'

/** How a pod stopped being a ready endpoint. */
interface Loss {
  readonly uid: string
  readonly atMs: number
  readonly reason: string
  readonly causes: readonly Cause[]
}

/** A pod that was deleted longer ago has no part in an outage. The Service was simply smaller from then on. */
const departureMsMax = 60_000

const uidOf = ({ metadata }: Pod): string => metadata.uid ?? ''
const selects = ({ spec }: Service, { metadata }: Pod): boolean =>
  matchesLabels(selectorOfMap(spec.selector ?? {}), metadata.labels)
const publishesNotReady = ({ spec }: Service): boolean => spec.publishNotReadyAddresses === true

export class EndpointHistory {
  readonly #ctx: ClientContext
  readonly #findPod: (name: string) => Pod | undefined
  /** The Service as of the previous sync. It is undefined before the first one. */
  #service: Service | undefined
  /** The ready endpoints of the previous sync, by UID. */
  #ready = new Map<string, Pod>()
  /** The latest losses since a pod last became ready, oldest first. */
  #losses: Loss[] = []
  /** Set from the loss of the last ready endpoint until there is one again. */
  #outage: { readonly decision: string; exclusions: Map<string, Exclusion | undefined> } | undefined

  /** `findPod` looks in the Service's namespace. */
  constructor(ctx: ClientContext, findPod: (name: string) => Pod | undefined) {
    this.#ctx = ctx
    this.#findPod = findPod
  }

  /**
   * Call this once the endpoints are written. `slices` are those from before that write. Returns the hold on the
   * Service, if there is one.
   */
  observe(state: EndpointState, slices: readonly EndpointSlice[]): Hold | undefined {
    const { service, pods, groups } = state
    const readyUids = readyUidsOf(service, groups)
    const ready = new Map<string, Pod>()
    for (const pod of pods) if (readyUids.has(uidOf(pod))) ready.set(uidOf(pod), pod)
    if (this.#service === undefined) this.#resume(state, slices)
    const gained = pods.find(pod => ready.has(uidOf(pod)) && !this.#ready.has(uidOf(pod)))
    if (gained === undefined) this.#addLosses(state, ready)
    else this.#observeGain(state, gained)
    if (ready.size === 0 && this.#ready.size > 0) this.#recordOutage(state)
    if (this.#outage !== undefined)
      this.#outage.exclusions = new Map(pods.map(pod => [uidOf(pod), exclusionOf(state, pod)]))
    this.#service = service
    this.#ready = ready
    if (ready.size > 0) return holdOfUnservedPort(state)
    const lossCauses = this.#losses.flatMap(({ causes }) => causes)
    return holdWithoutEndpoints(state, lossCauses)
  }

  /** Takes over from an earlier instance of the controller, whose last sync is in the slices. */
  #resume({ service, pods }: EndpointState, slices: readonly EndpointSlice[]): void {
    const readyUids = readyUidsOf(service, slices)
    const selected = new Map(pods.map(pod => [uidOf(pod), pod]))
    for (const { targetRef } of slices.flatMap(({ endpoints }) => endpoints ?? [])) {
      const { uid = '', name = '', namespace = '' } = targetRef ?? {}
      const standIn: Pod = {
        apiVersion: 'v1',
        kind: 'Pod',
        metadata: { uid, name, namespace },
        spec: { containers: [] }
      }
      if (readyUids.has(uid)) this.#ready.set(uid, selected.get(uid) ?? standIn)
    }
    if (slices.length > 0 && readyUids.size === 0) this.#outage = { decision: '', exclusions: new Map() }
  }

  #addLosses(state: EndpointState, ready: ReadonlyMap<string, Pod>): void {
    if (ready.size === this.#ready.size) return
    const owners = new Set(ready.values().map(pod => controllerOf(pod)?.uid))
    const lost = [...this.#ready.values()].filter(pod => !ready.has(uidOf(pod)))
    for (const pod of lost.slice(0, podCausesMax)) {
      // In a rollout, an old pod leaves after its successor, which has another owner, has become ready.
      const owner = controllerOf(pod)?.uid
      const hasSuccessor = owner !== undefined && owners.values().some(other => other !== owner)
      if (hasSuccessor && !this.#isFailing(state, uidOf(pod))) continue
      this.#losses.push({ uid: uidOf(pod), atMs: this.#ctx.clusterMs, ...this.#explainLoss(state, pod) })
    }
    this.#losses = this.#losses.slice(-podCausesMax)
  }

  /** Whether the pod still belongs to the Service, and has not been deleted. */
  #isFailing({ pods }: EndpointState, uid: string): boolean {
    return pods.some(pod => uidOf(pod) === uid && pod.metadata.deletionTimestamp === undefined)
  }

  #explainLoss(state: EndpointState, old: Pod): Pick<Loss, 'reason' | 'causes'> {
    const { service } = state
    const name = `pod ${old.metadata.name}`
    const selected = state.pods.find(pod => uidOf(pod) === uidOf(old))
    if (selected !== undefined) return this.#explainExclusion(state, selected)
    const pod = this.#findPod(old.metadata.name ?? '')
    if (pod === undefined || uidOf(pod) !== uidOf(old)) return { reason: `${name} was gone`, causes: [deletionOf(old)] }
    const reason = `${name} no longer matched its selector ${formatSelector(service)}`
    // A new instance of the controller cannot tell whether the selector or the labels have changed.
    if (this.#service === undefined) return { reason, causes: [] }
    return { reason, causes: [selects(service, old) ? lastChangeOf(pod, 'labels') : lastChangeOf(service, 'selector')] }
  }

  #explainExclusion(state: EndpointState, pod: Pod): Pick<Loss, 'reason' | 'causes'> {
    const { service } = state
    const exclusion = exclusionOf(state, pod) ?? 'notReady'
    const predicates: Readonly<Record<Exclusion, string>> = {
      terminating: 'was terminating',
      finished: 'had finished',
      notReady: 'was not ready',
      noAddress: "had no address in the Service's IP family",
      noNode: 'was on a node that did not exist',
      noPort: `had no ${describeTargetPorts(service.spec.ports)}`
    }
    const causes = [causeOfExclusion(service, pod, exclusion), ...this.#changeOfPublishing(service)]
    return { reason: `pod ${pod.metadata.name} ${predicates[exclusion]}`, causes }
  }

  #changeOfPublishing(service: Service): Cause[] {
    const isSame = publishesNotReady(this.#service ?? service) === publishesNotReady(service)
    return isSame ? [] : [lastChangeOf(service, 'publishesNotReady')]
  }

  #recordOutage(state: EndpointState): void {
    const sinceMs = this.#ctx.clusterMs - departureMsMax
    this.#losses = this.#losses.filter(({ uid, atMs }) => atMs >= sinceMs || this.#isFailing(state, uid))
    const why = { reason: this.#losses.at(-1)?.reason, causes: this.#losses.flatMap(({ causes }) => causes) }
    const decision = this.#ctx.recordDecision(historyNameOf(state.service), 'left {} without a ready endpoint', why)
    this.#outage = { decision, exclusions: new Map() }
  }

  /** A pod that becomes ready makes up for its own loss, or else for those of the pods that have left. */
  #observeGain(state: EndpointState, gained: Pod): void {
    const isStillExcluded = (pod: Pod): boolean => exclusionOf(state, pod) !== undefined
    this.#losses = this.#losses.filter(
      ({ uid }) => this.#isFailing(state, uid) && state.pods.some(pod => uidOf(pod) === uid && isStillExcluded(pod))
    )
    if (this.#outage === undefined) return
    const { decision, exclusions } = this.#outage
    const { reason, causes } = this.#explainGain(state, gained, exclusions.get(uidOf(gained)))
    // The loss comes with the recovery, as it does for a pod or a node.
    const why = { reason, causes: decision === '' ? causes : [decision, ...causes] }
    const action = decision === '' ? 'gave {} a ready endpoint' : 'gave {} a ready endpoint again'
    this.#ctx.recordDecision(historyNameOf(state.service), action, why)
    this.#outage = undefined
  }

  /** `exclusion` is what kept the pod out in the previous sync, if it was selected then. */
  #explainGain({ service, nodeOf }: EndpointState, pod: Pod, exclusion: Exclusion | undefined): Attribution {
    const name = `pod ${pod.metadata.name}`
    if (this.#service !== undefined && !selects(this.#service, pod))
      return {
        reason: `${name} matched its selector ${formatSelector(service)}`,
        causes: [lastChangeOf(service, 'selector')]
      }
    if (exclusion === 'noPort')
      return { reason: `${name} had its target port`, causes: [lastChangeOf(service, 'targetPorts')] }
    const node = nodeOf(pod.spec.nodeName ?? '')
    if (exclusion === 'noNode' && node !== undefined)
      return { reason: `the node of ${name} existed`, causes: [lastChangeOf(node)] }
    const publishing = this.#changeOfPublishing(service)
    const causes = publishing.length > 0 ? publishing : [lastChangeOf(pod, 'Ready', 'labels')]
    if (publishesNotReady(service)) return { reason: `it publishes every address, and ${name} had one`, causes }
    return {
      reason: exclusion === undefined ? `${name} was ready and matched its selector` : `${name} was ready`,
      causes
    }
  }
}
