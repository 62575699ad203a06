// Starts the dashboard, and issues its access tokens.

import { createHmac } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { nanoid } from 'nanoid'
import type { DashboardProtocol, SupervisorProtocol } from '../../../../actors/catalog.js'
import { dashboard as dashboardAddress, rootSupervisor } from '../../../kubernetes/topology/index.js'
import type { Ref } from '../../../runtime/actor/index.js'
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
