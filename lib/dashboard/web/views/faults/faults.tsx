// The Faults view: lists the active faults with their hit counts and an End button, and has a form that injects any fault.

import { useState } from 'preact/hooks'
import { catalogue, type FaultKind, type FaultRecord, hitsInWords, namesOf, warningLine } from '../../../../faults/index.js'
import { counted } from '../../../../runtime/std/index.js'
import { duration, isOutside, machineOf } from '../../../views/index.js'
import { Form } from '../../fault-form.js'
import type { Play } from '../../play.js'
import type { FaultsNow } from '../../source.js'
import { usePolling } from '../polling.js'
import type { View } from '../view.js'

const endedShownMax = 5
const suggestionsMax = 300

const groups = ['Machines and actors', 'Links', 'Store disks', 'Pods', 'API rules'] as const

function groupOf({ takes, draws }: FaultKind): (typeof groups)[number] {
  if (draws?.role === 'store') return 'Store disks'
  if (takes === 'pod' || takes === 'future pod') return 'Pods'
  return takes === 'link' ? 'Links' : takes === 'part or nothing' ? 'API rules' : 'Machines and actors'
}

function FaultsView({ play }: { readonly play: Play }) {
  if (play.source.faults === undefined)
    return <p class="soft">This is a recorded run, so you cannot inject faults. Its faults are in the event list below.</p>
  return (
    <div class="faults">
      <InForce play={play} />
      <NewFault play={play} />
    </div>
  )
}

function InForce({ play }: { readonly play: Play }) {
  const [known, setKnown] = useState<FaultsNow | string>('Loading…')
  usePolling(async () => play.source.faults?.().then(setKnown, (error: Error) => setKnown(error.message)))
  const { list, nowMs } = typeof known === 'string' ? { list: undefined, nowMs: 0 } : known
  const ended = list?.ended.slice(-endedShownMax).reverse() ?? []
  const lines = (records: readonly FaultRecord[]) =>
    records.map(record => <Line key={`${record.id} ${record.sinceMs}`} play={play} record={record} nowMs={nowMs} />)
  return (
    <section>
      <h2>Active faults</h2>
      {typeof known === 'string' && <p class="soft">{known}</p>}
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

function Line({ play, record, nowMs }: { readonly play: Play; readonly record: FaultRecord; readonly nowMs: number }) {
  const { id, text, targets, fault, untilMs, endedMs, hits, held = 0, warnings = [] } = record
  const lasts = endedMs === undefined
  const notes = [
    targets.some(target => !fault.targets.includes(target)) && `hit ${namesOf(targets)}`,
    hits !== undefined && hitsInWords(hits),
    lasts && held > 0 && `holds ${counted(held, fault.watch === undefined ? 'request' : 'stream')}`,
    lasts &&
      (untilMs === undefined
        ? 'lasts until you end it'
        : `ends in ${duration(Math.max(1, Math.ceil((untilMs - nowMs) / 1000)) * 1_000_000)}`),
    ...warnings.map(warningLine)
  ]
  // The list shows the present, so its buttons return to the present before they act.
  const mend = (action: 'heal' | 'release'): void => {
    play.follow()
    void play.perform({ action, targets: [id] })
  }
  return (
    <li>
      <span>
        <b>{id}</b> <code>{text}</code>
        <span class="soft">{notes.filter(Boolean).join(', ')}</span>
      </span>
      {lasts && held > 0 && (
        <button
          type="button"
          aria-label={`Release ${id}`}
          title="Release what this rule is holding, and keep the rule active"
          onClick={() => mend('release')}
        >
          Release
        </button>
      )}
      {lasts && (
        <button type="button" aria-label={`End ${id}`} onClick={() => mend('heal')}>
          End
        </button>
      )}
    </li>
  )
}

function NewFault({ play }: { readonly play: Play }) {
  const kinds = catalogue.filter(({ mends }) => mends !== true)
  const [name, setName] = useState('')
  const kind = kinds.find(one => one.name === name) ?? (kinds[0] as FaultKind)
  return (
    <section class="new-fault">
      <h2>Inject a fault</h2>
      <select aria-label="Fault type" value={kind.name} onChange={event => setName(event.currentTarget.value)}>
        {groups.map(group => (
          <optgroup key={group} label={group}>
            {kinds
              .filter(one => groupOf(one) === group)
              .map(one => (
                <option key={one.name} value={one.name}>
                  {one.name}: {one.summary}
                </option>
              ))}
          </optgroup>
        ))}
      </select>
      <Form key={kind.name} play={play} kind={kind} suggest={() => targetsFor(play, kind)} />
    </section>
  )
}

/** Suggests current targets for the fault. The user can also type any other target that the command accepts. */
function targetsFor({ chronicle }: Play, kind: FaultKind): string[] {
  const { takes } = kind
  const us = chronicle.untilUs
  const actors = chronicle.actorsAt(us).filter(({ address, actor }) => !isOutside(machineOf(address)) && actor !== 'container')
  const role = takes === 'node' ? 'kubelet' : kind.draws?.role
  const machines = actors.filter(({ actor }) => role === undefined || actor === role).map(({ address }) => machineOf(address))
  const pods = chronicle.objectsAt(us, 'pods/').map(({ metadata }) => `pod/${metadata.namespace}/${metadata.name}`)
  const all = [
    ...(groupOf(kind) === 'Pods' ? [] : [...(takes === 'node' || takes === 'part or nothing' ? [] : ['store:leader']), ...machines]),
    ...(takes.startsWith('part') ? actors.map(({ address }) => address) : []),
    ...(takes.startsWith('part') && chronicle.objectAt('services/specs/kube-system/kube-dns', us) !== undefined ? ['dns'] : []),
    ...(takes.endsWith('pod') ? pods : [])
  ]
  return [...new Set(all)].slice(0, suggestionsMax)
}

export const faults: View = { name: 'faults', title: 'Faults', Component: FaultsView }
