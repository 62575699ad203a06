// Notifies kubelets that their node is short of a resource or is shutting down. It is used both on threads and in the
// simulator. Each message is repeated while it applies, so a kubelet that is paused or restarts still learns when a
// condition starts and ends.

import type { ShutdownGrace, StarvedResource } from '../kubernetes/kubelet/index.js'
import { ask, type Flow, type Outcome, type Ref } from '../runtime/actor/index.js'
import { getOwn } from '../runtime/std/index.js'
import { type Conditions, noConditions } from './conditions.js'
import type { FaultHost } from './host.js'
import { type Answer, answerOf, type Steps } from './steps.js'

/** The part of a kubelet's protocol that is used here. */
interface Kubelet {
  exhaust(what: { readonly resources: readonly StarvedResource[] }): unknown
  /** Replies with whether all pods have terminated. */
  shutDown(how: { readonly graces: readonly ShutdownGrace[] | undefined }): boolean
}

export interface KubeletSurroundings extends Pick<FaultHost, 'after'> {
  perform<T>(work: () => Flow<T>): Answer<T>
  clusterMs(): number
  /** Called when a node that is shutting down can be powered off. */
  turnOff(machine: string): Steps<void>
}

/** One message that is being repeated. A later message with the same key replaces it. */
interface Notice {
  readonly key: string
  readonly everyMs: number
  send(): Flow<Outcome<unknown>>
  /** Whether that outcome makes further messages unnecessary. */
  isDone(outcome: Outcome<unknown>): boolean
  next?(): Steps<void>
}

const tellMs = 1_000
const lookMs = 100
/** A node powers off this long after its pods' grace periods have expired, even if its kubelet has not finished. */
const marginMs = 5_000

const kubeletOf = (machine: string): Ref<Kubelet> => `${machine}/kubelet` as string as Ref<Kubelet>
/** An unreachable kubelet need not be told that a condition has ended, because it restarts without conditions. */
const isHeard = (outcome: Outcome<unknown>): boolean => outcome.ok || outcome.error.code === 'unreachable'

export const secondsOf = (graces: readonly ShutdownGrace[]): number => graces.reduce((sum, { seconds }) => sum + seconds, 0)

export class KubeletConditions {
  readonly #around: KubeletSurroundings
  readonly #notices = new Map<string, Notice>()
  #conditions = noConditions()

  constructor(around: KubeletSurroundings) {
    this.#around = around
  }

  /** Returns the steps that send the first message about each change. The host runs them concurrently. */
  impose(conditions: Conditions): Steps<void>[] {
    const before = this.#conditions
    this.#conditions = conditions
    const changed = (field: 'exhausted' | 'shuttingDown'): string[] =>
      Object.keys({ ...before[field], ...conditions[field] }).filter(
        machine => JSON.stringify(getOwn<unknown>(before[field], machine)) !== JSON.stringify(getOwn<unknown>(conditions[field], machine))
      )
    const notices = [
      ...changed('exhausted').map(machine => this.#exhaustNotice(machine)),
      ...changed('shuttingDown').map(machine => this.#shutdownNotice(machine))
    ]
    for (const notice of notices) this.#notices.set(notice.key, notice)
    return notices.map(notice => this.#repeat(notice))
  }

  #exhaustNotice(machine: string): Notice {
    const resources = getOwn(this.#conditions.exhausted, machine) ?? []
    return {
      key: `exhaust ${machine}`,
      everyMs: tellMs,
      send: () => ask(kubeletOf(machine), tellMs, 'exhaust', { resources }),
      isDone: outcome => resources.length === 0 && isHeard(outcome)
    }
  }

  #shutdownNotice(machine: string): Notice {
    const { clusterMs, turnOff } = this.#around
    const graces = getOwn(this.#conditions.shuttingDown, machine)
    const isDown = (): boolean => this.#conditions.parts[kubeletOf(machine)]?.isDown === true
    const untilMs = clusterMs() + secondsOf(graces ?? []) * 1000 + marginMs
    function* send(): Flow<Outcome<boolean>> {
      // A kubelet that is about to be killed must not be told that the shutdown was cancelled.
      return isDown() ? { ok: true, value: true } : yield* ask(kubeletOf(machine), tellMs, 'shutDown', { graces })
    }
    const notice = { key: `shutdown ${machine}`, everyMs: lookMs, send }
    if (graces === undefined) return { ...notice, isDone: isHeard }
    return { ...notice, isDone: ended => (ended.ok && ended.value === true) || clusterMs() > untilMs, next: () => turnOff(machine) }
  }

  *#repeat(notice: Notice): Steps<void> {
    if (this.#notices.get(notice.key) !== notice) return
    const isDone = notice.isDone(yield* answerOf(this.#around.perform(notice.send)))
    this.#around.after(isDone ? 0 : notice.everyMs, () => (isDone ? this.#finish(notice) : this.#repeat(notice)))
  }

  *#finish(notice: Notice): Steps<void> {
    if (this.#notices.get(notice.key) !== notice) return
    this.#notices.delete(notice.key)
    if (notice.next !== undefined) yield* notice.next()
  }
}
