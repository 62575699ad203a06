// Page: where browsers find a running cluster, and what the page's server is told by the main thread.

import { createHmac } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { nanoid } from 'nanoid'
import type { DashboardProtocol, SupervisorProtocol } from '../../../actors/roster.js'
import type { FaultRecord } from '../../faults/index.js'
import { dashboard as dashboardAddress, rootSupervisor } from '../../plan/index.js'
import type { Ref } from '../../runtime/actor/index.js'
import type { ActionRecord } from '../../runtime/trace/index.js'
import type { Cluster } from '../cluster.js'
import type { Pki } from '../pki/pki.js'

const dashboard: Ref<DashboardProtocol> = dashboardAddress
const tokenLength = 32
const startTimeoutMs = 20_000
const startRetryMs = 20
const tellTimeoutMs = 2_000

/** The same for as long as the cluster has its data: a page that is open comes back when the cluster does. */
export const pageToken = ({ admin }: Pki): string =>
  createHmac('sha256', admin.keyPem).update('page').digest('base64url').slice(0, tokenLength)

export interface Opened {
  readonly page: string
  /** Leads there once, within a minute: for the command line of a browser, which others may read. */
  readonly ticket: string
}

/** Once it is served. */
export async function openPage({ runtime, pageUrl }: Cluster): Promise<Opened> {
  if (pageUrl === undefined) throw new Error('this cluster has no page: `kabuki up` serves one')
  for (const untilMs = performance.now() + startTimeoutMs; performance.now() < untilMs; await sleep(startRetryMs)) {
    await runtime.call(rootSupervisor as Ref<SupervisorProtocol>, tellTimeoutMs, 'need', { address: dashboard })
    const ticket = nanoid(tokenLength)
    if (
      (await runtime.call(dashboard, tellTimeoutMs, 'place')).ok &&
      (await runtime.call(dashboard, tellTimeoutMs, 'expect', { ticket })).ok
    )
      return { page: pageUrl, ticket: new URL(`/${ticket}/`, pageUrl).href }
  }
  throw new Error(`the page is not served after ${startTimeoutMs / 1000} s: \`kabuki status --all\` says what became of ${dashboard}`)
}

type Done = Omit<ActionRecord, 'what' | 'atUs'>

const actionsMax = 100

/** What was done to a cluster on purpose, by whomever, so that everybody who looks sees it, also if they come later. */
export class ActionLog {
  readonly #actions: { readonly done: Done; readonly beganMs: number }[] = []
  #isAsked = false
  /** Is called after each. */
  onAdded: (() => void) | undefined

  add({ runtime }: Cluster, { fault, sentence: text, targets, sinceMs }: FaultRecord, isHarm: boolean): void {
    const done: Done = { deed: fault.action, text, targets, isHarm }
    const beganMs = performance.now() - (Date.now() - sinceMs)
    this.#actions.push({ done, beganMs })
    if (this.#actions.length > actionsMax) this.#actions.shift()
    if (this.#isAsked) void runtime.call(dashboard, tellTimeoutMs, 'done', { ...done, agoMs: performance.now() - beganMs })
    this.onAdded?.()
  }

  /** Whoever asks is told of the next ones when they happen. */
  all(): readonly (Done & { readonly agoMs: number })[] {
    this.#isAsked = true
    return this.#actions.map(({ done, beganMs }) => ({ ...done, agoMs: performance.now() - beganMs }))
  }
}
