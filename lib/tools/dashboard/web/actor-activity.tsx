// The part of the inspector that shows what an actor is doing now. The source is asked only while it is displayed.

import { useState } from 'preact/hooks'
import { formatCount } from '../../../runtime/std/index.js'
import { activityOf } from '../views/index.js'
import type { DashboardState } from './dashboard-state.js'
import { usePolling } from './views/polling.js'

type Rows = readonly (readonly [label: string, lines: readonly string[]])[]

const unknownRows: Rows = [['mailbox', ['unknown, because its thread is paused or does not respond']]]

async function fetchRows({ source, history }: DashboardState, address: string): Promise<Rows> {
  const inspection = await source.inspect?.(address)
  if (inspection === undefined) return history.actorAt(address, history.untilUs)?.state === 'down' ? [] : unknownRows
  const { apiServer, queuedKeys = [], caches = [], timers = [] } = activityOf(history, inspection)
  const rows: Rows = [
    ['mailbox', [inspection.mailbox === 0 ? 'empty' : formatCount(inspection.mailbox, 'message')]],
    ['API server', apiServer === undefined ? [] : [apiServer]],
    ['queued keys', queuedKeys],
    ['caches', caches],
    ['timers', timers]
  ]
  return rows.filter(([, lines]) => lines.length > 0)
}

export function ActorActivity({
  dashboard,
  address
}: {
  readonly dashboard: DashboardState
  readonly address: string
}) {
  const [rows, setRows] = useState<Rows>([])
  usePolling(() => fetchRows(dashboard, address).then(setRows, (error: Error) => setRows([['error', [error.message]]])))
  if (rows.length === 0) return null
  return (
    <>
      <h3>Doing now</h3>
      {dashboard.playheadUs.value !== undefined && <p class="soft">This is the present, not the displayed time.</p>}
      <dl class="activity">
        {rows.map(([label, lines]) => (
          <div key={label}>
            <dt>{label}</dt>
            <dd>
              {lines.map((line, index) => (
                <p key={`${index} ${line}`}>{line}</p>
              ))}
            </dd>
          </div>
        ))}
      </dl>
    </>
  )
}
