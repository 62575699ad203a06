// Notifies kubelets that their node is short of a resource or is shutting down. It is used both on threads and in the
// simulator. Each message is repeated while it applies, so a kubelet that is paused or restarts still learns when a
// condition starts and ends. A control plane machine has no kubelet, so its supervisor is asked instead.

import type { ShutdownGrace, StarvedResource } from '../kubernetes/kubelet/index.js'
import { ask, type Flow, type Outcome, type Ref } from '../runtime/actor/index.js'
import { getOwn } from '../runtime/std/index.js'
import { awaitResult, type FaultSteps, type HostResult } from './await-results-in-generators.js'
import { emptyConditions, type FaultConditions } from './combined-fault-effects.js'
import type { FaultHost } from './injector-backend-interface.js'

/** The part of a kubelet's protocol that is used here. */
interface Kubelet {
  exhaust(request: { readonly resources: readonly StarvedResource[] }): unknown
  /** Replies with whether all pods have terminated. */
  shutDown(request: { readonly graces: readonly ShutdownGrace[] | undefined }): boolean
}

/** The part of a supervisor's protocol that is used here. */
interface Supervisor {
  children(): readonly { readonly address: string; readonly state: string }[]
}

export interface KubeletConditionsHost extends Pick<FaultHost, 'after'> {
  perform<T>(work: () => Flow<T>): HostResult<T>
  clusterMs(): number
  /** Called when a machine that is shutting down can be powered off. */
  powerOff(machine: string): FaultSteps<void>
}

/** One message that is being repeated. A later message with the same key replaces it. */
interface RepeatedMessage {
  readonly key: string
  readonly intervalMs: number
  send(): Flow<Outcome<unknown>>
  /** Whether that outcome makes further messages unnecessary. */
  isDone(outcome: Outcome<unknown>): boolean
  onDone?(): FaultSteps<void>
}

const notifyMs = 1_000
const shutdownPollMs = 100
/** A node powers off this long after its pods' grace periods have expired, even if its kubelet has not finished. */
const shutdownMarginMs = 5_000

const kubeletOf = (machine: string): Ref<Kubelet> => `${machine}/kubelet` as string as Ref<Kubelet>
/** An unreachable kubelet need not be told that a condition has ended, because it restarts without conditions. */
const isDeliveredOrUnneeded = (outcome: Outcome<unknown>): boolean => outcome.ok || outcome.error.code === 'unreachable'

export const totalGraceSeconds = (graces: readonly ShutdownGrace[]): number =>
  graces.reduce((sum, { seconds }) => sum + seconds, 0)

export class KubeletConditions {
  readonly #host: KubeletConditionsHost
  readonly #messages = new Map<string, RepeatedMessage>()
  #conditions = emptyConditions()

  constructor(host: KubeletConditionsHost) {
    this.#host = host
  }

  /**
   * Returns one generator per change, which sends the first message about that change. The host runs them concurrently.
   */
  applyConditions(conditions: FaultConditions): FaultSteps<void>[] {
    const before = this.#conditions
    this.#conditions = conditions
    const changed = (field: 'exhausted' | 'shuttingDown' | 'stoppingControlPlane'): string[] =>
      Object.keys({ ...before[field], ...conditions[field] }).filter(
        machine =>
          JSON.stringify(getOwn<unknown>(before[field], machine)) !==
          JSON.stringify(getOwn<unknown>(conditions[field], machine))
      )
    const messages = [
      ...changed('exhausted').map(machine => this.#exhaustMessage(machine)),
      ...changed('shuttingDown').map(machine => this.#shutdownMessage(machine)),
      ...changed('stoppingControlPlane').map(machine => this.#exitPoll(machine))
    ]
    for (const message of messages) this.#messages.set(message.key, message)
    return messages.map(message => this.#repeat(message))
  }

  #exhaustMessage(machine: string): RepeatedMessage {
    const resources = getOwn(this.#conditions.exhausted, machine) ?? []
    return {
      key: `exhaust ${machine}`,
      intervalMs: notifyMs,
      send: () => ask(kubeletOf(machine), notifyMs, 'exhaust', { resources }),
      isDone: outcome => resources.length === 0 && isDeliveredOrUnneeded(outcome)
    }
  }

  #shutdownMessage(machine: string): RepeatedMessage {
    const { clusterMs, powerOff } = this.#host
    const graces = getOwn(this.#conditions.shuttingDown, machine)
    const isDown = (): boolean => this.#conditions.parts[kubeletOf(machine)]?.isDown === true
    const deadlineMs = clusterMs() + totalGraceSeconds(graces ?? []) * 1000 + shutdownMarginMs
    function* send(): Flow<Outcome<boolean>> {
      // A kubelet that is about to be killed must not be told that the shutdown was cancelled.
      return isDown() ? { ok: true, value: true } : yield* ask(kubeletOf(machine), notifyMs, 'shutDown', { graces })
    }
    const message = { key: `shutdown ${machine}`, intervalMs: shutdownPollMs, send }
    if (graces === undefined) return { ...message, isDone: isDeliveredOrUnneeded }
    return {
      ...message,
      isDone: ended => (ended.ok && ended.value === true) || clusterMs() > deadlineMs,
      onDone: () => powerOff(machine)
    }
  }

  /** The machine powers off when its components have exited, or kills them at the end of their grace period. */
  #exitPoll(machine: string): RepeatedMessage {
    const { clusterMs, powerOff } = this.#host
    const stopping = getOwn(this.#conditions.stoppingControlPlane, machine)
    const deadlineMs = clusterMs() + (stopping?.seconds ?? 0) * 1000
    function* send(): Flow<Outcome<boolean>> {
      const reply = yield* ask(`root/${machine}` as Ref<Supervisor>, notifyMs, 'children')
      if (!reply.ok) return reply
      const running = reply.value.filter(({ state }) => state === 'up')
      return { ok: true, value: !running.some(({ address }) => stopping?.addresses.includes(address)) }
    }
    const message = { key: `shutdown ${machine}`, intervalMs: shutdownPollMs, send }
    if (stopping === undefined) return { ...message, isDone: () => true }
    return {
      ...message,
      isDone: exited => (exited.ok && exited.value === true) || clusterMs() >= deadlineMs,
      onDone: () => powerOff(machine)
    }
  }

  *#repeat(message: RepeatedMessage): FaultSteps<void> {
    if (this.#messages.get(message.key) !== message) return
    const isDone = message.isDone(yield* awaitResult(this.#host.perform(message.send)))
    this.#host.after(isDone ? 0 : message.intervalMs, () => (isDone ? this.#finish(message) : this.#repeat(message)))
  }

  *#finish(message: RepeatedMessage): FaultSteps<void> {
    if (this.#messages.get(message.key) !== message) return
    this.#messages.delete(message.key)
    if (message.onDone !== undefined) yield* message.onDone()
  }
}
