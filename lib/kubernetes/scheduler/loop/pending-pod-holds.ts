// Publishes why a pod has no node yet, for `kabuki why`. Only the leader may do so, because a new instance ends the
// holds of the previous one.

import type { Cause } from '../../../runtime/actor/index.js'
import { type ClientContext, Holds, lastChangeOf } from '../../client/index.js'
import type { Pod } from '../../kinds/index.js'
import type { ApiObject } from '../../object/index.js'
import { isFullyBound } from '../../volumes/index.js'
import type { PodInfo } from '../framework/pod-info.js'
import { findUntoleratedTaint } from '../framework/tolerations.js'
import type { PendingPodObserver, Scheduler } from '../scheduler.js'
import type { BindDecision, UnschedulableDecision } from '../scheduling-attempt-result.js'

/** What follows the diagnosis in a message only repeats it for preemption. */
const postFilterMessage = /\. (?:no new claims to deallocate|still not schedulable|preemption: ).*$/
const taintedNodesMax = 3

export class PendingPodHolds implements PendingPodObserver {
  readonly #core: Scheduler
  readonly #holds: Holds
  readonly #schedulerNames: readonly string[]

  constructor(ctx: ClientContext, core: Scheduler, schedulerNames: readonly string[]) {
    this.#core = core
    this.#holds = new Holds(ctx, 'scheduler')
    this.#schedulerNames = schedulerNames
  }

  podIgnored(pod: Pod): void {
    const own = this.#schedulerNames.join(', ')
    this.#holds.set(pod, {
      text: `leaves {} to a scheduler named ${pod.spec.schedulerName}, because it only serves ${own}`
    })
  }

  podLacksClaims(pod: Pod): void {
    this.#holds.set(pod, { text: 'does not place {} until its ResourceClaims exist' })
  }

  podLeft(pod: Pod): void {
    this.#holds.set(pod, undefined)
  }

  reportError({ pod, uid }: PodInfo, message: string, causes: readonly Cause[] | undefined): void {
    if (this.#core.queue.get(uid) !== undefined)
      this.#holds.set(pod, { text: `failed to place {}, and will try again: ${message}`, causes })
  }

  reportUnschedulable({ pod, message }: UnschedulableDecision): void {
    const victims = this.#victimsOf(pod)
    if (victims.length > 0) {
      const nodeName = this.#core.cluster.nominationOf(pod.uid)
      return this.#holds.set(pod.pod, {
        text: `places {} on ${nodeName} once the pods that it preempts there are gone`,
        waitsFor: victims
      })
    }
    const waitsFor = /PersistentVolumeClaim|persistent volumes/.test(message) ? this.#unboundClaimsOf(pod) : undefined
    const { keys, causes } = this.#taintsAndCordonsOf(pod, message)
    const taints = keys.length === 0 ? '' : `. It does not tolerate ${keys.join(' or ')}`
    this.#holds.set(pod.pod, {
      text: `cannot place {}: ${message.replace(postFilterMessage, '')}${taints}`,
      waitsFor,
      causes
    })
  }

  /**
   * The diagnosis leaves out which taints they are. This returns those of the first few nodes, with the writes that
   * added them or cordoned a node.
   */
  #taintsAndCordonsOf({ tolerations }: PodInfo, message: string): { keys: string[]; causes: Cause[] } {
    const keys = new Set<string>()
    const causes: Cause[] = []
    for (const { node, facts } of message.includes('untolerated taint') ? this.#core.cluster.nodes : []) {
      const taint = findUntoleratedTaint(facts.taints, tolerations)
      if (taint === undefined || node === undefined) continue
      keys.add(taint.key)
      if (causes.push(lastChangeOf(node, taint.effect)) === taintedNodesMax) break
    }
    const nodes = message.includes('were unschedulable') ? [...this.#core.cluster.nodes] : []
    const cordoned = nodes.flatMap(({ node }) => (node?.spec?.unschedulable === true ? [node] : []))
    const cordons = cordoned.slice(0, taintedNodesMax).map(node => lastChangeOf(node, 'unschedulable'))
    return { keys: [...keys], causes: [...causes, ...cordons] }
  }

  reportBinding({ pod, nodeName, volumes, devices }: BindDecision): void {
    if (volumes === undefined && devices?.timeoutMs === undefined) return this.#holds.set(pod.pod, undefined)
    const awaited = volumes === undefined ? 'devices are ready' : 'claims are bound'
    this.#holds.set(pod.pod, {
      text: `places {} on ${nodeName} once its ${awaited}`,
      waitsFor: this.#unboundClaimsOf(pod)
    })
  }

  #victimsOf({ uid, priority }: PodInfo): Pod[] {
    const { cluster } = this.#core
    const nodeName = cluster.nominationOf(uid)
    const pods = nodeName === undefined ? [] : [...(cluster.node(nodeName)?.pods.values() ?? [])]
    return pods
      .filter(other => other.priority < priority && (other.terminating || cluster.condemned.has(other.uid)))
      .map(({ pod }) => pod)
  }

  #unboundClaimsOf({ claims }: PodInfo): ApiObject[] {
    return claims.flatMap(key => this.#core.cluster.storage.claims.get(key) ?? []).filter(claim => !isFullyBound(claim))
  }
}
