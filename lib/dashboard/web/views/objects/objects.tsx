// The Objects view: a tree of the API objects at the displayed time, next to the details of the selected one.

import { signal, useSignal } from '@preact/signals'
import type { ComponentChildren } from 'preact'
import { useEffect, useMemo, useRef, useState } from 'preact/hooks'
import { countsOf, type Grouping, Objects, type Row, rowsOf, scopes, type Wanted } from '../../../views/index.js'
import { useCalm } from '../../calm.js'
import { moment } from '../../clock.js'
import { examples } from '../../examples.js'
import { LongList } from '../../long-list.js'
import type { Play } from '../../play.js'
import { useProblems } from '../../problems.js'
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
const newUs = 1_000_000 // Objects that changed within this time are highlighted.

/** The selected namespace is module state, so that it survives switching to another view. */
const namespace = signal<string>(scopes.own)

/**
 * Returns a throttled signal of the objects at the displayed time. There may be ten thousand, so the tree is rebuilt
 * only if one has changed.
 */
export const useObjects = (play: Play) => {
  const last = useRef({ records: [] as readonly object[], objects: new Objects([]) })
  return useCalm(
    () => [play.momentUs.value, play.changes.value],
    () => {
      const us = play.momentUs.value
      const records = play.chronicle.objectRecordsAt(us)
      const { current } = last
      const isSame = records.length === current.records.length && records.every((record, at) => record === current.records[at])
      if (!isSame) last.current = { records, objects: new Objects(records) }
      return { us, objects: last.current.objects }
    }
  )
}

function ObjectsView({ play }: { readonly play: Play }) {
  const known = useObjects(play)
  const problems = useProblems(play)
  const grouping = useSignal<Grouping>('workloads')
  const search = useSignal('')
  const folds = useSignal<ReadonlyMap<string, boolean>>(new Map())
  const { us, objects } = known.value
  const wanted = { grouping: grouping.value, folds: folds.value, search: search.value, namespace: namespace.value }
  const rows = useMemo(() => rowsOf(objects, wanted), [objects, wanted.grouping, wanted.folds, wanted.search, wanted.namespace])
  const chosen = play.selection.value?.what === 'object' ? play.selection.value.name : undefined
  const order = (by: Grouping): void => {
    grouping.value = by
    if (chosen !== undefined) play.selection.value = undefined // Close the details, which cover the tree on a phone.
  }
  return (
    <div class="objects">
      <div class={chosen === undefined ? 'objects-parts' : 'objects-parts has-details'}>
        <div class="objects-tools">
          <fieldset class="choice" aria-label="Group by">
            {groupings.map(({ name, title }) => (
              <button key={name} type="button" aria-pressed={name === grouping.value} onClick={() => order(name)}>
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
          <output>{search.value.trim() === '' ? sentenceOf(objects, problems.value.length === 0) : `${rows.length} found`}</output>
        </div>
        <Tree
          play={play}
          rows={rows}
          us={us}
          chosen={chosen}
          empty={<Empty play={play} us={us} objects={objects} wanted={wanted} />}
          fold={(id, isOpen) => {
            folds.value = new Map(folds.value).set(id, isOpen)
          }}
        />
        {chosen !== undefined && <ObjectDetails key={chosen} play={play} objects={objects} name={chosen} us={us} />}
      </div>
    </div>
  )
}

function Namespaces({ objects }: { readonly objects: Objects }) {
  const { value: chosen } = namespace
  const names = objects.ofKind('Namespace').map(({ object }) => object.metadata.name)
  // The selected namespace stays in the list even if it does not exist at the displayed time.
  const isNamed = chosen !== scopes.own && chosen !== scopes.all
  return (
    <select aria-label="Namespace" value={chosen} onChange={event => (namespace.value = event.currentTarget.value)}>
      <option value={scopes.own}>Your namespaces</option>
      <option value={scopes.all}>All namespaces</option>
      {[...new Set(isNamed ? [...names, chosen] : names)].sort().map(name => (
        <option key={name}>{name}</option>
      ))}
    </select>
  )
}

interface EmptyProps {
  readonly play: Play
  readonly us: number
  readonly objects: Objects
  readonly wanted: Wanted
}

function Empty({ play, us, objects, wanted }: EmptyProps) {
  const isSearch = wanted.search.trim() !== ''
  const isHidden = rowsOf(objects, { ...wanted, namespace: scopes.all }).length > 0
  const isNamed = wanted.namespace !== scopes.own && wanted.namespace !== scopes.all
  const isNow = play.heldUs.value === undefined && play.source.perform !== undefined && !objects.isEmpty
  const isFirst = isNow && !isSearch && !isNamed && wanted.grouping === 'workloads'
  const where = isNamed ? ` in ${wanted.namespace}` : ''
  const text = isSearch
    ? `Nothing${where} matches your search.`
    : `There are no objects of this kind${where}${isNow ? '' : ` at ${moment(us)}`}.`
  return (
    <>
      {isFirst ? <h2>You have not deployed anything yet</h2> : <p class="soft">{text}</p>}
      {isFirst && (
        <button type="button" class="main" onClick={() => (play.draft.value = examples[0]?.text)}>
          Start with an example…
        </button>
      )}
      {isFirst && play.source.kind === 'live' && (
        <p class="soft">
          Or in a terminal: <code>kabuki kubectl create deployment web --image=nginx</code>
        </p>
      )}
      {isHidden && (
        <button type="button" class="link" onClick={() => (namespace.value = scopes.all)}>
          Show matches in all namespaces
        </button>
      )}
    </>
  )
}

function sentenceOf(objects: Objects, isWell: boolean): string {
  if (objects.isEmpty) return 'There are no objects yet.'
  const { workload, node } = countsOf(objects, namespace.value)
  const parts = Object.entries({ workload, node }).flatMap(([name, { total, bad, waiting }]) => {
    const some = (count: number): string => (total === 1 ? `1 ${name}` : `${count} of ${total} ${name}s`)
    return [bad > 0 ? `${some(bad)} unhealthy` : '', waiting > 0 ? `${some(waiting)} in progress` : '']
  })
  const told = parts.filter(part => part !== '').join(', ')
  if (told !== '') return `${told}.`
  if (workload.total === 0) return 'There are no workloads.'
  return isWell ? 'Everything is healthy.' : 'No workload or node reports a problem.'
}

interface TreeProps {
  readonly play: Play
  readonly rows: readonly Row[]
  readonly us: number
  readonly chosen: string | undefined
  readonly empty: ComponentChildren
  readonly fold: (id: string, isOpen: boolean) => void
}

function Tree({ play, rows, us, chosen, empty, fold }: TreeProps) {
  const [at, setAt] = useState('')
  const box = useRef<HTMLDivElement>(null)
  const isTall = useNarrow(box)
  const current = rows.findIndex(({ id }) => id === at)
  const choose = ({ id, key }: Row): void => {
    setAt(id)
    if (key !== '' && key !== chosen) play.select('object', key)
  }
  const onKey = (event: KeyboardEvent): void => {
    const next = stepOf(event.key, rows, current, fold)
    if (next === undefined) return
    event.preventDefault()
    event.stopPropagation()
    const row = rows[next]
    if (event.key === 'Enter' && row !== undefined) choose(row)
    else setAt(row?.id ?? '')
  }
  return (
    <div ref={box} class={isTall ? 'objects-tree tall' : 'objects-tree'}>
      {rows.length === 0 && <div class="objects-empty">{empty}</div>}
      <LongList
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
            isAt={index === current}
            isChosen={row.key !== '' && row.key === chosen}
            isNew={us - row.atUs < newUs && row.atUs > 0}
            choose={() => choose(row)}
            fold={() => fold(row.id, !row.isOpen)}
          />
        )}
      />
    </div>
  )
}

/** Handles a navigation key and returns the index of the row to focus, or undefined if the tree does not use that key. */
function stepOf(key: string, rows: readonly Row[], current: number, fold: TreeProps['fold']): number | undefined {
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
      if (row !== undefined && row.partCount > 0 && !row.isOpen) fold(row.id, true)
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
  readonly row: Row
  readonly index: number
  readonly isAt: boolean
  readonly isChosen: boolean
  readonly isNew: boolean
  readonly choose: () => void
  readonly fold: () => void
}

/** Each health level has its own symbol, so that it is not conveyed by colour alone. */
export const marks = { bad: '✕', waiting: '○', good: '●', over: '–' } as const
export const meanings = { bad: 'unhealthy', waiting: 'in progress', good: 'healthy', over: 'finished' } as const

function Line({ row, index, isAt, isChosen, isNew, choose, fold }: LineProps) {
  const { depth, kind, name, namespace, level, text, reason, partCount, isOpen } = row
  const classes = ['object-line', level, isAt && 'at', isChosen && 'chosen', isNew && 'new'].filter(Boolean).join(' ')
  return (
    // biome-ignore lint/a11y/useKeyWithClickEvents: the tree itself has the focus and takes the keys.
    <div
      id={`object-${index}`}
      class={classes}
      role="treeitem"
      aria-level={depth + 1}
      aria-selected={isChosen}
      aria-expanded={partCount > 0 ? isOpen : undefined}
      tabIndex={-1}
      style={{ '--depth': depth }}
      onClick={row.key === '' ? fold : choose}
    >
      <span
        class="fold"
        aria-hidden="true"
        onClick={event => {
          event.stopPropagation()
          if (partCount > 0) fold()
        }}
      >
        {partCount === 0 ? '' : isOpen ? '▾' : '▸'}
      </span>
      <span class="mark" role="img" aria-label={meanings[level]}>
        {marks[level]}
      </span>
      <span class="what">
        {kind !== '' && <span class="kind">{kind} </span>}
        <span class="name">{name}</span>
        {namespace !== '' && namespace !== 'default' && depth === 0 && <span class="soft"> {namespace}</span>}
      </span>
      <span class="text" title={reason}>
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
