// Tracks the webhooks that reject writes, and describes the worst one for `kabuki status`.
//
// A call that fails always counts. A denial counts only for the Leases and Nodes of built-in components, because
// denying other objects is what a policy is for. A webhook is forgotten when it works again, its configuration changes,
// or it has rejected nothing for a while.

import { type ActorFacts, type Flow, sleep } from '../../../../runtime/actor/index.js'
import {
  type Kind,
  mutatingWebhookConfigurationKind,
  validatingWebhookConfigurationKind
} from '../../../kinds/index.js'
import { StatusError } from '../../../object/index.js'
import { cachedEntry } from '../../storage/cache-lookup.js'
import type { CacheReader } from '../../storage/storage-dependencies.js'
import type { CacheEntry } from '../../storage/watch-cache/entry.js'
import type { AdmissionAttributes } from '../attributes.js'

interface CalledWebhook {
  readonly name: string
  readonly configuration: string
  /** The revision of the configuration that the webhook was read from. */
  readonly entry: CacheEntry
  readonly mutates: boolean
}

interface WebhookCall {
  readonly hook: CalledWebhook
  readonly attributes: AdmissionAttributes
}

/** The error of a request that failed because a webhook could not be called. */
export class WebhookCallError extends StatusError {}

/** Whose writes a webhook rejects, in order of severity. Leader election and the nodes depend on the vital ones. */
const Severity = { client: 0, component: 1, vital: 2 } as const

interface Rejection {
  readonly hook: CalledWebhook
  readonly facts: ActorFacts
  readonly severity: number
  /** The object that the webhook denied. It is undefined if the call failed. */
  readonly deniedObject: string | undefined
  forgetAtMs: number
}

// A kubelet tries to renew its Lease several times within this time, even if each call times out.
const forgetAfterMs = 60_000
const forgetClientAfterMs = 30_000 // This leaves a user time to run `kabuki status` after a write has failed.
const messageCharsMax = 300
const vitalResources = ['leases', 'nodes']

const kindOf = (mutates: boolean): Kind =>
  (mutates ? mutatingWebhookConfigurationKind : validatingWebhookConfigurationKind) as unknown as Kind
const keyOf = ({ hook: { mutates, configuration, name } }: WebhookCall): string => `${mutates} ${configuration} ${name}`
const objectOf = ({ attributes: { admission, subresource, namespace, name } }: WebhookCall): string =>
  `${admission.call.target.resource}/${subresource} ${namespace}/${name}`

/** The main thread and users' controllers also send their requests as messages. */
const isOfComponent = ({ admission: { call } }: AdmissionAttributes): boolean =>
  call.isInternal && call.user.name.startsWith('system:') && call.user.name !== 'system:root'

function severityOf(attributes: AdmissionAttributes): number {
  if (!isOfComponent(attributes)) return Severity.client
  return vitalResources.includes(attributes.admission.call.target.resource) ? Severity.vital : Severity.component
}

export class WebhookRejections {
  /** Receives the facts to publish whenever they change. */
  onChange: (facts: ActorFacts) => void = () => undefined
  readonly #reader: CacheReader
  readonly #rejections = new Map<string, Rejection>() // There is at most one for each stored webhook.
  #published: Rejection | undefined
  #isExpiring = false

  constructor(reader: CacheReader) {
    this.#reader = reader
    for (const kind of [kindOf(true), kindOf(false)])
      reader.cache.subscribe(kind, () => this.#forget(rejection => !this.#isCurrent(rejection.hook)))
  }

  recordFailure(call: WebhookCall, message: string): void {
    this.#record(call, message, undefined)
  }

  recordDenial(call: WebhookCall, message: string): void {
    this.#record(call, message, objectOf(call))
  }

  recordAdmission(call: WebhookCall): void {
    const rejection = this.#rejections.get(keyOf(call))
    if (rejection === undefined) return
    if (rejection.deniedObject === undefined || rejection.deniedObject === objectOf(call))
      this.#forget(other => other === rejection)
  }

  #isCurrent({ mutates, configuration, entry }: CalledWebhook): boolean {
    return cachedEntry(this.#reader, kindOf(mutates), configuration) === entry
  }

  #record(call: WebhookCall, message: string, deniedObject: string | undefined): void {
    const { hook, attributes } = call
    const { resource } = attributes.admission.call.target
    const severity = severityOf(attributes)
    if (deniedObject !== undefined && severity !== Severity.vital) return
    if (!this.#isCurrent(hook)) return // A call that hangs can outlast its configuration.
    const existing = this.#rejections.get(keyOf(call))
    const forgetAtMs = this.#reader.ctx.nowMs + (severity === Severity.client ? forgetClientAfterMs : forgetAfterMs)
    // The first description stays, so that the published facts do not change with every request.
    if (existing !== undefined && existing.severity >= severity) {
      existing.forgetAtMs = Math.max(existing.forgetAtMs, forgetAtMs)
      return
    }
    const written = attributes.subresource === '' ? resource : `${resource}/${attributes.subresource}`
    const command = `kubectl delete ${kindOf(hook.mutates).kind.toLowerCase()} ${hook.configuration}`
    const effect =
      severity === Severity.client
        ? `cannot be called, so writes to ${written} fail`
        : `rejects the components' writes to ${written}`
    const facts = {
      webhookProblem: `webhook ${hook.name} ${effect}: repair it, or run \`${command}\``,
      webhookError: message.slice(0, messageCharsMax),
      webhookBlocksStart: severity === Severity.vital
    }
    this.#rejections.set(keyOf(call), { hook, facts, severity, deniedObject, forgetAtMs })
    this.#publish()
    if (!this.#isExpiring) this.#reader.ctx.run(this.#expire())
  }

  *#expire(): Flow<void> {
    this.#isExpiring = true
    while (this.#rejections.size > 0) {
      const firstMs = Math.min(...this.#rejections.values().map(({ forgetAtMs }) => forgetAtMs))
      // A rejection that is recorded meanwhile may be due sooner than these.
      yield* sleep('monotonic', Math.min(forgetClientAfterMs, Math.max(1, firstMs - this.#reader.ctx.nowMs)))
      this.#forget(({ forgetAtMs }) => forgetAtMs <= this.#reader.ctx.nowMs)
    }
    this.#isExpiring = false
  }

  #forget(isObsolete: (rejection: Rejection) => boolean): void {
    for (const [key, rejection] of this.#rejections) if (isObsolete(rejection)) this.#rejections.delete(key)
    this.#publish()
  }

  #publish(): void {
    const [worst] = [...this.#rejections.values()].sort((a, b) => b.severity - a.severity)
    if (worst === this.#published) return
    this.#published = worst
    this.onChange(worst?.facts ?? {})
  }
}
