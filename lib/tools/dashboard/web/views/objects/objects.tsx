// The Objects view: a tree of the API objects at the displayed time, next to the details of the selected one.

import { signal, useSignal } from '@preact/signals'
import type { ComponentChildren } from 'preact'
import { useEffect, useMemo, useRef, useState } from 'preact/hooks'
import { formatCount } from '../../../../../runtime/std/index.js'
import {
  type ActiveFault,
  activeFaultsAt,
  buildObjectRows,
  faultsByObject,
  type Grouping,
  healthCountsOf,
  namespaceScopes,
  ObjectIndex,
  type ObjectRow,
  type ObjectRowOptions,
  overloadedPodsAt,
  overloadsByObject,
  type Problem
} from '../../../views/index.js'
import type { DashboardState } from '../../dashboard-state.js'
import { examples } from '../../example-manifests.js'
import { formatDisplayTime } from '../../format-time.js'
import { addExample } from '../../manifest-draft.js'
import { useProblems } from '../../problems.js'
import { isStatusUnknown } from '../../stopped-cluster.js'
import { useThrottled } from '../../throttled-signal.js'
import { VirtualList } from '../../virtual-list.js'
import type { View } from '../view.js'
import { ObjectDetails } from './details.js'

const groupings: readonly { readonly name: Grouping; readonly title: string }[] = [
  { name: 'workloads', title: 'Workloads' },
  { name: 'services', title: 'Services' },
  { name: 'nodes', title: 'Nodes' },
  { name: 'kinds', title: 'All' }
]
const lineHeight = 30
const tallLineHeight = 48 // The row height for narrow layouts, where the status does not fit next to the name.
const tallBelowWidth = 480
const recentChangeUs = 1_000_000 // Objects that changed within this time are highlighted.

/** The selected namespace is module state, so that it survives switching to another view. */
const namespace = signal<string>(namespaceScopes.own)

/**
 * Returns a throttled signal of the objects at the displayed time. There may be ten thousand, so the tree is rebuilt
 * only if one has changed.
 */
export const useObjects = (dashboard: DashboardState) => {
  const last = useRef({ records: [] as readonly object[], objects: new ObjectIndex([]) })
  return useThrottled(
    () => [dashboard.displayedUs.value, dashboard.historyVersion.value],
    () => {
      const us = dashboard.displayedUs.value
      const records = dashboard.history.objectRecordsAt(us)
      const { current } = last
      const isSame =
        records.length === current.records.length && records.every((record, at) => record === current.records[at])
      if (!isSame) last.current = { records, objects: new ObjectIndex(records) }
      return { us, objects: last.current.objects }
    }
  )
}

function ObjectsView({ dashboard }: { readonly dashboard: DashboardState }) {
  const snapshot = useObjects(dashboard)
  const problems = useProblems(dashboard)
  const faults = useThrottled(
    () => [dashboard.displayedUs.value, dashboard.historyVersion.value],
    () => activeFaultsAt(dashboard.history, dashboard.displayedUs.value)
  ).value
  const overloadedPods = useThrottled(
    () => [dashboard.displayedUs.value, dashboard.historyVersion.value],
    () => overloadedPodsAt(dashboard.history, dashboard.displayedUs.value)
  ).value
  const grouping = useSignal<Grouping>('workloads')
  const search = useSignal('')
  const folds = useSignal<ReadonlyMap<string, boolean>>(new Map())
  const { us, objects } = snapshot.value
  const options = { grouping: grouping.value, folds: folds.value, search: search.value, namespace: namespace.value }
  const rows = useMemo(
    () => buildObjectRows(objects, options),
    [objects, options.grouping, options.folds, options.search, options.namespace]
  )
  const overloads = overloadsByObject(overloadedPods, objects)
  const chosen = dashboard.selection.value?.what === 'object' ? dashboard.selection.value.name : undefined
  const summary = isStatusUnknown(dashboard)
    ? 'The statuses are unknown.'
    : summarizeHealth(objects, problems.value, faults, overloadedPods.length)
  const setGrouping = (by: Grouping): void => {
    grouping.value = by
    // Close the details, which cover the tree on a phone.
    if (chosen !== undefined) dashboard.selection.value = undefined
  }
  return (
    <div class="objects">
      <div class={chosen === undefined ? 'objects-parts' : 'objects-parts has-details'}>
        <div class="objects-tools">
          <fieldset class="choice" aria-label="Group by">
            {groupings.map(({ name, title }) => (
              <button key={name} type="button" aria-pressed={name === grouping.value} onClick={() => setGrouping(name)}>
                {title}
              </button>
            ))}
          </fieldset>
          <Namespaces objects={objects} />
          <input
            type="search"
            placeholder="Name, label, reason"
            aria-label="Search objects"
            value={search.value}
            onInput={event => (search.value = event.currentTarget.value)}
          />
          <output>{search.value.trim() === '' ? summary : `${rows.length} found`}</output>
        </div>
        <Tree
          dashboard={dashboard}
          rows={rows}
          faultIds={faultsByObject(faults, objects)}
          overloads={overloads}
          us={us}
          chosen={chosen}
          empty={
            <EmptyState dashboard={dashboard} us={us} objects={objects} options={options} setGrouping={setGrouping} />
          }
          fold={(id, isOpen) => {
            folds.value = new Map(folds.value).set(id, isOpen)
          }}
        />
        {chosen !== undefined && (
          <ObjectDetails
            key={chosen}
            dashboard={dashboard}
            objects={objects}
            name={chosen}
            us={us}
            overload={overloads.get(chosen)}
          />
        )}
      </div>
    </div>
  )
}

function Namespaces({ objects }: { readonly objects: ObjectIndex }) {
  const { value: chosen } = namespace
  const names = objects.ofKind('Namespace').map(({ object }) => object.metadata.name)
  // The selected namespace stays in the list even if it does not exist at the displayed time.
  const isNamed = chosen !== namespaceScopes.own && chosen !== namespaceScopes.all
  return (
    <select aria-label="Namespace" value={chosen} onChange={event => (namespace.value = event.currentTarget.value)}>
      <option value={namespaceScopes.own}>Your namespaces</option>
      <option value={namespaceScopes.all}>All namespaces</option>
      {[...new Set(isNamed ? [...names, chosen] : names)].sort().map(name => (
        <option key={name}>{name}</option>
      ))}
    </select>
  )
}

interface EmptyProps {
  readonly dashboard: DashboardState
  readonly us: number
  readonly objects: ObjectIndex
  readonly options: ObjectRowOptions
  readonly setGrouping: (grouping: Grouping) => void
}

function EmptyState({ dashboard, us, objects, options, setGrouping }: EmptyProps) {
  const isSearch = options.search.trim() !== ''
  const hasMatchesElsewhere = buildObjectRows(objects, { ...options, namespace: namespaceScopes.all }).length > 0
  const hasMatchesOfOtherKinds = isSearch && buildObjectRows(objects, { ...options, grouping: 'kinds' }).length > 0
  const isNamed = options.namespace !== namespaceScopes.own && options.namespace !== namespaceScopes.all
  const isNow = dashboard.playheadUs.value === undefined && dashboard.source.perform !== undefined && !objects.isEmpty
  const showsGettingStarted = isNow && !isSearch && !isNamed && options.grouping === 'workloads'
  const where = isNamed ? ` in ${options.namespace}` : ''
  const text = isSearch
    ? `Nothing${where} matches your search.`
    : `There are no objects of this kind${where}${isNow ? '' : ` at ${formatDisplayTime(us)}`}.`
  return (
    <>
      {showsGettingStarted ? <h2>You have not deployed anything yet</h2> : <p class="soft">{text}</p>}
      {showsGettingStarted && (
        <button type="button" class="main" onClick={() => addExample(examples[0]?.text ?? '')}>
          Start with an example…
        </button>
      )}
      {showsGettingStarted && dashboard.source.kind === 'live' && (
        <p class="soft">
          Or in a terminal: <code>kabuki kubectl create deployment web --image=nginx</code>
        </p>
      )}
      {hasMatchesOfOtherKinds && (
        <button type="button" class="link" onClick={() => setGrouping('kinds')}>
          Show matches of all kinds
        </button>
      )}
      {hasMatchesElsewhere && (
        <button type="button" class="link" onClick={() => (namespace.value = namespaceScopes.all)}>
          Show matches in all namespaces
        </button>
      )}
    </>
  )
}

function summarizeHealth(
  objects: ObjectIndex,
  problems: readonly Problem[],
  faults: readonly ActiveFault[],
  overloadedPods: number
): string {
  if (objects.isEmpty) return 'There are no objects yet.'
  const { workload, node } = healthCountsOf(objects, namespace.value)
  const parts = Object.entries({ workload, node }).flatMap(([name, { total, bad, waiting }]) => {
    const formatShare = (count: number): string => (total === 1 ? `1 ${name}` : `${count} of ${total} ${name}s`)
    return [bad > 0 ? `${formatShare(bad)} unhealthy` : '', waiting > 0 ? `${formatShare(waiting)} in progress` : '']
  })
  if (overloadedPods > 0) parts.push(`${formatCount(overloadedPods, 'pod')} overloaded`)
  const summary = parts.filter(part => part !== '').join(', ')
  if (summary !== '') return `${summary}.`
  if (problems.some(({ kind }) => kind === 'leader')) return 'A component has no leader, so statuses may be stale.'
  if (workload.total === 0) return 'There are no workloads.'
  if (faults.length > 0) {
    const active = faults.length === 1 ? `the fault ${faults[0]?.id} is` : `${faults.length} faults are`
    return `No status reports a problem, but ${active} active.`
  }
  return problems.length === 0 ? 'Everything is healthy.' : 'No workload or node reports a problem.'
}

interface TreeProps {
  readonly dashboard: DashboardState
  readonly rows: readonly ObjectRow[]
  /** The faults on each object's pods. */
  readonly faultIds: ReadonlyMap<string, ReadonlySet<string>>
  readonly overloads: ReadonlyMap<string, Problem>
  readonly us: number
  readonly chosen: string | undefined
  readonly empty: ComponentChildren
  readonly fold: (id: string, isOpen: boolean) => void
}

function Tree({ dashboard, rows, faultIds, overloads, us, chosen, empty, fold }: TreeProps) {
  const [focusedId, setFocusedId] = useState('')
  const box = useRef<HTMLDivElement>(null)
  const isTall = useNarrow(box)
  const isUnknown = isStatusUnknown(dashboard)
  const current = rows.findIndex(({ id }) => id === focusedId)
  const choose = ({ id, key }: ObjectRow): void => {
    setFocusedId(id)
    if (key !== '' && key !== chosen) dashboard.select('object', key)
  }
  const onKey = (event: KeyboardEvent): void => {
    const next = navigateByKey(event.key, rows, current, fold)
    if (next === undefined) return
    event.preventDefault()
    event.stopPropagation()
    const row = rows[next]
    if (event.key === 'Enter' && row !== undefined) choose(row)
    else setFocusedId(row?.id ?? '')
  }
  return (
    <div ref={box} class={isTall ? 'objects-tree tall' : 'objects-tree'}>
      {rows.length === 0 && <div class="objects-empty">{empty}</div>}
      <VirtualList
        lines={rows}
        height={isTall ? tallLineHeight : lineHeight}
        label="Objects"
        current={current}
        idOf={index => `object-${index}`}
        onKey={onKey}
        draw={(row, index) => (
          <Line
            key={row.id}
            row={row}
            index={index}
            faultIds={faultIds.get(row.key)}
            overload={overloads.get(row.key)}
            isFocused={index === current}
            isUnknown={isUnknown}
            isChosen={row.key !== '' && row.key === chosen}
            isNew={us - row.atUs < recentChangeUs && row.atUs > 0}
            choose={() => choose(row)}
            fold={() => fold(row.id, !row.isOpen)}
          />
        )}
      />
    </div>
  )
}

/**
 * Handles a navigation key and returns the index of the row to focus, or undefined if the tree does not use that key.
 */
function navigateByKey(
  key: string,
  rows: readonly ObjectRow[],
  current: number,
  fold: TreeProps['fold']
): number | undefined {
  const row = rows[current]
  switch (key) {
    case 'ArrowDown':
      return Math.min(rows.length - 1, current + 1)
    case 'ArrowUp':
      return Math.max(0, current - 1)
    case 'Home':
      return 0
    case 'End':
      return rows.length - 1
    case 'ArrowRight':
      if (row !== undefined && row.childCount > 0 && !row.isOpen) fold(row.id, true)
      return row?.isOpen === true ? current + 1 : Math.max(0, current)
    case 'ArrowLeft': {
      if (row?.isOpen === true) fold(row.id, false)
      if (row === undefined || row.isOpen) return Math.max(0, current)
      return Math.max(
        0,
        rows.findLastIndex(({ depth }, index) => index < current && depth < row.depth)
      )
    }
    case 'Enter':
    case ' ':
      return Math.max(0, current)
    default:
      return undefined
  }
}

interface LineProps {
  readonly row: ObjectRow
  readonly index: number
  readonly faultIds: ReadonlySet<string> | undefined
  readonly overload: Problem | undefined
  readonly isFocused: boolean
  readonly isChosen: boolean
  readonly isNew: boolean
  readonly isUnknown: boolean
  readonly choose: () => void
  readonly fold: () => void
}

/** Each health level has its own symbol, so that it is not conveyed by colour alone. */
const healthIcons = { bad: '✕', waiting: '○', good: '●', over: '–', unknown: '?' } as const
const healthLabels = {
  bad: 'unhealthy',
  waiting: 'in progress',
  good: 'healthy',
  over: 'finished',
  unknown: 'unknown'
} as const

const unknownStatus = { level: 'unknown', text: 'status unknown', reason: '' } as const

function Line({ row, index, faultIds, overload, isFocused, isChosen, isNew, isUnknown, choose, fold }: LineProps) {
  const { depth, kind, name, namespace, childCount, isOpen } = row
  const { level, text, reason } = isUnknown && row.key !== '' ? unknownStatus : row
  const classes = ['object-line', level, isFocused && 'at', isChosen && 'chosen', isNew && 'new']
    .filter(Boolean)
    .join(' ')
  return (
    // biome-ignore lint/a11y/useKeyWithClickEvents: the tree itself has the focus and takes the keys.
    <div
      id={`object-${index}`}
      class={classes}
      role="treeitem"
      aria-level={depth + 1}
      aria-selected={isChosen}
      aria-expanded={childCount > 0 ? isOpen : undefined}
      tabIndex={-1}
      style={{ '--depth': depth }}
      onClick={row.key === '' ? fold : choose}
    >
      <span
        class="fold"
        aria-hidden="true"
        onClick={event => {
          event.stopPropagation()
          if (childCount > 0) fold()
        }}
      >
        {childCount === 0 ? '' : isOpen ? '▾' : '▸'}
      </span>
      <span class="mark" role="img" aria-label={healthLabels[level]}>
        {healthIcons[level]}
      </span>
      <span class="what">
        {kind !== '' && <span class="kind">{kind} </span>}
        <span class="name">{name}</span>
        {namespace !== '' && namespace !== 'default' && depth === 0 && <span class="soft"> {namespace}</span>}
      </span>
      <span class="text" title={reason}>
        {faultIds !== undefined && !isUnknown && <b class="fault-mark">fault {[...faultIds].join(', ')} </b>}
        {overload !== undefined && !isUnknown && (
          <b class="fault-mark" title={overload.detail}>
            overloaded{' '}
          </b>
        )}
        {text}
        {reason !== '' && <span class="reason"> {reason}</span>}
      </span>
    </div>
  )
}

function useNarrow(box: { readonly current: HTMLDivElement | null }): boolean {
  const [isNarrow, setNarrow] = useState(false)
  useEffect(() => {
    const observer = new ResizeObserver(([entry]) => setNarrow((entry?.contentRect.width ?? 0) < tallBelowWidth))
    observer.observe(box.current as HTMLDivElement)
    return () => observer.disconnect()
  }, [])
  return isNarrow
}

export const objects: View = { name: 'objects', title: 'Objects', Component: ObjectsView }
