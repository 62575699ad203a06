// The Faults view: lists the active faults with their hit counts and an End button, and has a form that injects any
// fault.

import { useState } from 'preact/hooks'
import {
  catalogue,
  type FaultKind,
  type FaultRecord,
  formatHits,
  formatNames,
  warningLine
} from '../../../../../faults/index.js'
import { formatDurationUs } from '../../../../../observability/history/story/index.js'
import { formatCount } from '../../../../../runtime/std/index.js'
import { suggestTargets } from '../../../views/index.js'
import type { DashboardState } from '../../dashboard-state.js'
import { FaultOptionsForm } from '../../fault-form.js'
import type { FaultsSnapshot } from '../../trace-source.js'
import { usePolling } from '../polling.js'
import type { View } from '../view.js'

const endedFaultsMax = 5

const groups = ['Machines and actors', 'Links', 'Store disks', 'Pods', 'The API', 'Load'] as const

function groupOf({ targetType, random }: FaultKind): (typeof groups)[number] {
  if (random?.role === 'store') return 'Store disks'
  if (targetType === 'pod' || targetType === 'future pod') return 'Pods'
  if (targetType === 'part or nothing') return 'The API'
  if (targetType === 'server') return 'Load'
  return targetType === 'link' ? 'Links' : 'Machines and actors'
}

function FaultsView({ dashboard }: { readonly dashboard: DashboardState }) {
  if (dashboard.source.faults === undefined)
    return (
      <p class="soft">This is a recorded run, so you cannot inject faults. Its faults are in the event list below.</p>
    )
  return (
    <div class="faults">
      <ActiveFaults dashboard={dashboard} />
      <NewFault dashboard={dashboard} />
    </div>
  )
}

function ActiveFaults({ dashboard }: { readonly dashboard: DashboardState }) {
  const [snapshot, setSnapshot] = useState<FaultsSnapshot | string>('Loading…')
  usePolling(async () => dashboard.source.faults?.().then(setSnapshot, (error: Error) => setSnapshot(error.message)))
  const { list, nowMs } = typeof snapshot === 'string' ? { list: undefined, nowMs: 0 } : snapshot
  const ended = list?.ended.slice(-endedFaultsMax).reverse() ?? []
  const lines = (records: readonly FaultRecord[]) =>
    records.map(record => (
      <FaultLine key={`${record.id} ${record.sinceMs}`} dashboard={dashboard} record={record} nowMs={nowMs} />
    ))
  return (
    <section>
      <h2>Active faults</h2>
      {typeof snapshot === 'string' && <p class="soft">{snapshot}</p>}
      {list?.faults.length === 0 && <p class="soft">No faults or rules are active.</p>}
      <ul class="plain" aria-label="Active faults">
        {lines(list?.faults ?? [])}
      </ul>
      {ended.length > 0 && <h3>Recently ended</h3>}
      <ul class="plain soft" aria-label="Ended">
        {lines(ended)}
      </ul>
    </section>
  )
}

function FaultLine({
  dashboard,
  record,
  nowMs
}: {
  readonly dashboard: DashboardState
  readonly record: FaultRecord
  readonly nowMs: number
}) {
  const { id, text, targets, fault, untilMs, endedMs, held = 0, warnings = [] } = record
  const isActive = endedMs === undefined
  const notes = [
    targets.some(target => !fault.targets.includes(target)) && `hit ${formatNames(targets)}`,
    formatHits(record),
    isActive && held > 0 && `holds ${formatCount(held, fault.watch === undefined ? 'request' : 'stream')}`,
    isActive &&
      (untilMs === undefined
        ? 'lasts until you end it'
        : `ends in ${formatDurationUs(Math.max(1, Math.ceil((untilMs - nowMs) / 1000)) * 1_000_000)}`),
    ...warnings.map(warningLine)
  ]
  // The list shows the present, so its buttons return to the present before they act.
  const endOrRelease = (action: 'heal' | 'release'): void => {
    dashboard.follow()
    void dashboard.perform({ action, targets: [id] })
  }
  return (
    <li>
      <span>
        <b>{id}</b> <code>{text}</code>
        <span class="soft">{notes.filter(Boolean).join(', ')}</span>
      </span>
      {isActive && held > 0 && (
        <button
          type="button"
          aria-label={`Release ${id}`}
          title="Release what this rule is holding, and keep the rule active"
          onClick={() => endOrRelease('release')}
        >
          Release
        </button>
      )}
      {isActive && (
        <button type="button" aria-label={`End ${id}`} onClick={() => endOrRelease('heal')}>
          End
        </button>
      )}
    </li>
  )
}

function NewFault({ dashboard }: { readonly dashboard: DashboardState }) {
  const kinds = catalogue.filter(({ endsFaults }) => endsFaults !== true)
  const [name, setName] = useState('')
  const kind = kinds.find(candidate => candidate.name === name) ?? (kinds[0] as FaultKind)
  return (
    <section class="new-fault">
      <h2>Inject a fault</h2>
      <select aria-label="Fault type" value={kind.name} onChange={event => setName(event.currentTarget.value)}>
        {groups.map(group => (
          <optgroup key={group} label={group}>
            {kinds
              .filter(candidate => groupOf(candidate) === group)
              .map(candidate => (
                <option key={candidate.name} value={candidate.name}>
                  {candidate.name}: {candidate.summary}
                </option>
              ))}
          </optgroup>
        ))}
      </select>
      <FaultOptionsForm
        key={kind.name}
        dashboard={dashboard}
        kind={kind}
        suggest={() => suggestTargets(dashboard.history, kind)}
      />
    </section>
  )
}

export const faults: View = { name: 'faults', title: 'Faults', Component: FaultsView }
