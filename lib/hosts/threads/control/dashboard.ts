// Starts the dashboard, issues its access tokens, and sends it the log of injected faults.

import { createHmac } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { nanoid } from 'nanoid'
import type { DashboardProtocol, SupervisorProtocol } from '../../../../actors/catalog.js'
import type { FaultRecord } from '../../../faults/index.js'
import { dashboard as dashboardAddress, rootSupervisor } from '../../../kubernetes/topology/index.js'
import type { Ref } from '../../../runtime/actor/index.js'
import type { ActionRecord } from '../../../runtime/trace/index.js'
import type { Pki } from '../pki/pki.js'
import type { ClusterInfo } from '../read-only-cluster-views.js'

const dashboard: Ref<DashboardProtocol> = dashboardAddress
const tokenLength = 32
const startTimeoutMs = 20_000
const startRetryMs = 20
const callTimeoutMs = 2_000

/**
 * The token stays the same for the life of the data directory, so an open dashboard reconnects after the cluster
 * restarts.
 */
export const dashboardToken = ({ admin }: Pki): string =>
  createHmac('sha256', admin.keyPem).update('page').digest('base64url').slice(0, tokenLength)

export interface DashboardUrls {
  readonly page: string
  /**
   * A single-use URL that leads to the dashboard and expires after a minute. It is meant for a browser's command line,
   * which other users can read.
   */
  readonly ticket: string
}

/** Starts the dashboard if needed, and resolves once it is serving. */
export async function openDashboard({ runtime, dashboardUrl }: ClusterInfo): Promise<DashboardUrls> {
  if (dashboardUrl === undefined) throw new Error('this cluster has no dashboard: `kabuki up` serves one')
  for (const untilMs = performance.now() + startTimeoutMs; performance.now() < untilMs; await sleep(startRetryMs)) {
    await runtime.call(rootSupervisor as Ref<SupervisorProtocol>, callTimeoutMs, 'need', { address: dashboard })
    const ticket = nanoid(tokenLength)
    if (
      (await runtime.call(dashboard, callTimeoutMs, 'place')).ok &&
      (await runtime.call(dashboard, callTimeoutMs, 'expect', { ticket })).ok
    )
      return { page: dashboardUrl, ticket: new URL(`/${ticket}/`, dashboardUrl).href }
  }
  throw new Error(
    `the dashboard has not started after ${startTimeoutMs / 1000} s: \`kabuki status --all\` shows the state of ${dashboard}`
  )
}

export interface LoggedAction {
  readonly record: FaultRecord
  readonly action: ActionRecord
}

const actionsMax = 100

/** A log of the recent faults and heals from all clients, so that a dashboard that connects later still sees them. */
export class ActionLog {
  readonly #actions: LoggedAction[] = []
  #hasSubscriber = false
  /** Called after each action is added. */
  onAdded: ((logged: LoggedAction) => void) | undefined

  add({ runtime }: ClusterInfo, record: FaultRecord, isHarm: boolean): void {
    const { fault, sentence: text, targets, sinceMs } = record
    // We subtract an extra millisecond, because the wall clock is only that precise and a fault must not appear after
    // its effects.
    const atUs = Math.max(0, Math.round((runtime.archive?.nowUs() ?? 0) - (Date.now() - sinceMs + 1) * 1000))
    const logged: LoggedAction = { record, action: { what: 'deed', atUs, deed: fault.action, text, targets, isHarm } }
    if (this.#actions.push(logged) > actionsMax) this.#actions.shift()
    if (this.#hasSubscriber) void runtime.call(dashboard, callTimeoutMs, 'done', logged.action)
    this.onAdded?.(logged)
  }

  latest(id: string): LoggedAction | undefined {
    return this.#actions.findLast(({ record }) => record.id === id)
  }

  /** Returns the logged actions. After the first call, new actions are also pushed to the dashboard. */
  all(): readonly ActionRecord[] {
    this.#hasSubscriber = true
    return this.#actions.map(({ action }) => action)
  }
}
