// Counts the requests that the server is currently failing with 429 or 5xx, and describes them for `kabuki status`.
//
// Failures with the same cause form a streak, which ends after a few seconds without one. A long streak is published
// as facts, at most once a second. While nothing fails, there is no timer and no fact.

import type { ActorFacts, Cause } from '../../../runtime/actor/index.js'
import { WebhookCallError } from '../admission/webhooks/track-rejections.js'
import type { ServerContext } from '../context/actor-protocol.js'
import { TooManyRequests } from '../flowcontrol/too-many-requests.js'
import { ThrottlingHistory } from '../history/throttling-history.js'
import type { RequestResult } from '../request/send-response.js'
import type { Exchange } from './filter.js'

/** Requests fail with this status code or a higher one if the server is at fault, rather than the client. */
export const failureStatusMin = 429

interface Failure {
  readonly status: number
  /** The priority level for which flow control rejected the request. */
  readonly priorityLevel?: string | undefined
  readonly faultId?: string | undefined
  /** The user whom flow control rejected, or else the request and its error. */
  readonly example: string
  /** Why the client sent the request. */
  readonly causes?: readonly Cause[] | undefined
}

interface Streak {
  readonly latest: Failure
  readonly latestMs: number
  readonly count: number
  /** Only a streak of rejections by flow control has this. */
  readonly history: ThrottlingHistory | undefined
}

const publishEveryMs = 1_000
const quietMs = 5_000
/** Clients retry, so fewer failures than this are not worth a user's attention. */
const reportedFailuresMin = 5
const streaksMax = 64
const causesShownMax = 3
const exampleCharsMax = 300
/** A disruption budget denies an eviction with 429, and a proxy passes on the responses of a user's program. */
const ignoredSubresources = ['eviction', 'proxy']

export class FailingRequests {
  /** Receives the facts to publish whenever they change. */
  onChange: (facts: ActorFacts) => void = () => undefined
  readonly #ctx: ServerContext
  readonly #streaks = new Map<string, Streak>()
  #publishedJson = '{}'

  constructor(ctx: ServerContext) {
    this.#ctx = ctx
  }

  recordResponse(exchange: Exchange, result: RequestResult): void {
    const { reply, error, faultId } = result
    if (!isServerFailure(exchange, result)) return
    const { status } = reply
    const priorityLevel = error instanceof TooManyRequests ? error.priorityLevel : undefined
    const example =
      priorityLevel === undefined ? describeFailure(exchange, error) : (exchange.incoming.user?.name ?? '')
    this.record({ status, priorityLevel, faultId, example, causes: exchange.incoming.why?.causes })
  }

  record(failure: Failure): void {
    const { status, priorityLevel = '', faultId = '' } = failure
    const key = `${status} ${priorityLevel} ${faultId}`
    const earlier = this.#streaks.get(key)
    const count = (earlier?.count ?? 0) + 1
    if (count === 1 && this.#streaks.size >= streaksMax) return
    if (this.#streaks.size === 0) this.#ctx.timer('failures', 'monotonic', publishEveryMs)
    const hasHistory = priorityLevel !== '' && this.#ctx.keepsHistory
    const history = hasHistory ? (earlier?.history ?? new ThrottlingHistory(this.#ctx, priorityLevel)) : undefined
    history?.addRejection(failure.example, failure.causes)
    this.#streaks.set(key, { latest: failure, latestMs: this.#ctx.nowMs, count, history })
  }

  /** The actor must call this when its timer `failures` fires. */
  publish(): void {
    for (const [key, { latestMs, count, history }] of this.#streaks) {
      if (count >= reportedFailuresMin) history?.recordStart()
      if (this.#ctx.nowMs - latestMs < quietMs) continue
      history?.recordEnd(quietMs)
      this.#streaks.delete(key)
    }
    if (this.#streaks.size > 0) this.#ctx.timer('failures', 'monotonic', publishEveryMs)
    const facts = factsOf([...this.#streaks.values()])
    const json = JSON.stringify(facts)
    if (json === this.#publishedJson) return
    this.#publishedJson = json
    this.onChange(facts)
  }
}

/** A server that is not ready and a webhook that cannot be called are problems of their own, and so are left out. */
function isServerFailure({ origin, target, attributes }: Exchange, { reply, error }: RequestResult): boolean {
  if (reply.status !== failureStatusMin && reply.status < 500) return false
  if (origin.by === 'loopback' || error instanceof WebhookCallError) return false
  // The target is unset if the request was rejected before it was parsed. A health check reports its result with 500.
  if (target === undefined || !target.path.startsWith('/api')) return false
  return error instanceof TooManyRequests || !ignoredSubresources.includes(attributes?.subresource)
}

function describeFailure({ incoming, target: { resource, path } }: Exchange, error: unknown): string {
  const request = resource === undefined ? `${incoming.method} ${path}` : `${resource.verb} ${resource.resource}`
  return error instanceof Error ? `${request}: ${error.message}` : request
}

function factsOf(streaks: readonly Streak[]): ActorFacts {
  const long = streaks.filter(({ count }) => count >= reportedFailuresMin).sort((a, b) => b.count - a.count)
  const throttled = long.filter(({ latest }) => latest.priorityLevel !== undefined)
  const failed = long.filter(({ latest }) => latest.priorityLevel === undefined)
  return {
    ...(throttled.length > 0 && {
      throttledRequests: totalOf(throttled),
      throttledLevels: distinctValuesOf(throttled, 'priorityLevel'),
      throttledUser: exampleOf(throttled)
    }),
    ...(failed.length > 0 && {
      failedRequests: totalOf(failed),
      failedCodes: distinctValuesOf(failed, 'status'),
      failedByFaults: distinctValuesOf(failed, 'faultId'),
      failedExample: exampleOf(failed)
    })
  }
}

const totalOf = (streaks: readonly Streak[]): number => streaks.reduce((sum, { count }) => sum + count, 0)
const exampleOf = ([longest]: readonly Streak[]): string => longest?.latest.example.slice(0, exampleCharsMax) ?? ''

function distinctValuesOf(streaks: readonly Streak[], field: 'priorityLevel' | 'status' | 'faultId'): string {
  const values = new Set(streaks.flatMap(({ latest }) => latest[field] ?? []))
  return [...values].slice(0, causesShownMax).join(' ')
}
