// Draws a large cluster's nodes as small squares that fill up with pods. Nodes with problems also get a card below.

import type { RefObject } from 'preact'
import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import { formatCount } from '../../../runtime/std/index.js'
import { formatPodCounts, type MachineView, needsAttention } from '../views/index.js'
import type { DashboardState } from './dashboard-state.js'
import { colourScheme } from './theme.js'

export const gridNodesMin = 25
const cardsMax = 8
const gapPx = 2
// A failed pod is marked by a line at the top of its node, because one pod among many would be too small to see.
const failedHeight = 2
/** Squares get smaller as the cluster grows, so that a thousand nodes fit without scrolling. */
const cellSizeFor = (count: number): number => (count > 500 ? 9 : count > 150 ? 12 : 18)
const headroom = 1.3 // The scale leaves free space, so that even the fullest node does not fill its square.

/** All grids of a cluster have the same scale, so that their squares can be compared. */
interface GridScale {
  readonly cellSize: number
  /** The number of pods that would fill a square. */
  readonly podCapacity: number
}

export const gridScaleOf = (workers: readonly MachineView[]): GridScale => ({
  cellSize: cellSizeFor(workers.length),
  podCapacity: headroom * Math.max(8, ...workers.map(({ pods }) => pods.length))
})

/**
 * Returns the nodes that get a card in a large cluster: the selected node and those with problems, up to `cardsMax`.
 */
export function nodesWithCards(workers: readonly MachineView[], selected: string | undefined): MachineView[] {
  const first = workers.filter(
    ({ name, components }) => name === selected || components.some(({ address }) => address === selected)
  )
  return [...new Set([...first, ...workers.filter(needsAttention)])].slice(0, cardsMax)
}

export function NodeGrid({
  dashboard,
  workers,
  scale
}: {
  readonly dashboard: DashboardState
  readonly workers: readonly MachineView[]
  readonly scale: GridScale
}) {
  const canvas = useRef<HTMLCanvasElement>(null)
  const [focusIndex, setFocusIndex] = useState(0)
  const colours = colourScheme.value
  const { cellSize, podCapacity } = scale
  const columns = useColumns(canvas, cellSize)
  useLayoutEffect(() => {
    if (canvas.current !== null)
      draw(
        canvas.current,
        workers,
        { columns, cellSize, podCapacity },
        currentColours(canvas.current, colours),
        dashboard.selection.value?.name
      )
  }, [workers, columns, cellSize, podCapacity, colours, dashboard.selection.value])
  const describeNode = (index: number): string => {
    const machine = workers[index]
    if (machine === undefined) return ''
    return [
      machine.name,
      machine.state === 'running' ? '' : machine.state,
      ...machine.problems,
      formatPodCounts(machine.pods)
    ]
      .filter(Boolean)
      .join(', ')
  }
  const indexUnderPointer = ({ offsetX, offsetY }: MouseEvent): number =>
    Math.floor(offsetY / cellSize) * columns + Math.min(columns - 1, Math.floor(offsetX / cellSize))
  const choose = (index: number): void => {
    const machine = workers[index]
    if (machine !== undefined) dashboard.select('machine', machine.name)
  }
  const handleKey = (event: KeyboardEvent): void => {
    const step = { ArrowLeft: -1, ArrowRight: 1, ArrowUp: -columns, ArrowDown: columns }[event.key]
    if (event.key === 'Enter') choose(focusIndex)
    else if (step !== undefined) setFocusIndex(Math.max(0, Math.min(workers.length - 1, focusIndex + step)))
    else return
    event.preventDefault()
  }
  const ready = workers.filter(machine => !needsAttention(machine)).length
  return (
    <div class="crowd">
      <p class="soft">
        {formatCount(workers.length, 'node')}
        {ready === workers.length ? ', all healthy' : `, ${ready} healthy`}
      </p>
      <canvas
        ref={canvas}
        tabIndex={0}
        role="slider"
        aria-label="Nodes: use the arrow keys to move and Enter to select"
        aria-valuemin={1}
        aria-valuemax={workers.length}
        aria-valuenow={focusIndex + 1}
        aria-valuetext={describeNode(focusIndex)}
        onKeyDown={handleKey}
        onClick={event => choose(indexUnderPointer(event))}
        onMouseMove={event => {
          event.currentTarget.title = describeNode(indexUnderPointer(event))
        }}
      />
    </div>
  )
}

/** Returns the number of columns that fit into the canvas's parent element. */
function useColumns(canvas: RefObject<HTMLCanvasElement | null>, cellSize: number): number {
  const [columns, setColumns] = useState(20)
  useLayoutEffect(() => {
    const box = canvas.current?.parentElement
    if (!box) return
    const observer = new ResizeObserver(() => setColumns(Math.max(1, Math.floor(box.clientWidth / cellSize))))
    observer.observe(box)
    return () => observer.disconnect()
  }, [cellSize])
  return columns
}

type GridColours = readonly [empty: string, full: string, bad: string, ink: string, starting: string]
let cachedColours: { readonly colouring: string; readonly palette: GridColours } | undefined

/** Returns the colours from the style sheet. They are cached until the theme changes. */
function currentColours(canvas: HTMLCanvasElement, colouring: string): GridColours {
  if (cachedColours?.colouring !== colouring) {
    const style = getComputedStyle(canvas)
    const names = ['--line', '--good', '--bad', '--ink', '--soft']
    cachedColours = {
      colouring,
      palette: names.map(name => resolveColour(canvas, style.getPropertyValue(name))) as unknown as GridColours
    }
  }
  return cachedColours.palette
}

/** Redraws all nodes. This is cheap, because a few thousand rectangles take one or two milliseconds. */
function draw(
  canvas: HTMLCanvasElement,
  workers: readonly MachineView[],
  { columns, cellSize, podCapacity }: GridScale & { readonly columns: number },
  palette: GridColours,
  selected: string | undefined
): void {
  const ratio = devicePixelRatio
  const height = Math.ceil(workers.length / columns) * cellSize
  canvas.width = columns * cellSize * ratio
  canvas.height = height * ratio
  canvas.style.width = `${columns * cellSize}px`
  canvas.style.height = `${height}px`
  const context = canvas.getContext('2d')
  if (context === null) return
  context.scale(ratio, ratio)
  const [empty, full, bad, ink, starting] = palette
  const size = cellSize - gapPx
  workers.forEach(({ name, state, problems, pods }, index) => {
    const x = (index % columns) * cellSize
    const y = Math.floor(index / columns) * cellSize
    const isHealthy = state === 'running' && problems.length === 0
    context.fillStyle = empty
    if (isHealthy) context.fillRect(x, y, size, size)
    const ready = (pods.filter(pod => pod.state === 'ready').length / podCapacity) * size
    const others = (pods.length / podCapacity) * size - ready
    context.fillStyle = isHealthy ? full : empty
    context.fillRect(x, y + size - ready, size, ready)
    context.fillStyle = starting
    context.fillRect(x, y + size - ready - others, size, others)
    context.fillStyle = bad
    if (pods.some(pod => pod.state === 'failed')) context.fillRect(x, y, size, failedHeight)
    context.strokeStyle = name === selected ? ink : bad
    context.lineWidth = name === selected ? 2 : 1.5
    context.setLineDash(name === selected ? [] : [2, 2])
    if (!isHealthy || name === selected) context.strokeRect(x + 1, y + 1, size - 2, size - 2)
  })
}

/** Resolves a CSS colour to its computed value, because a canvas does not support `light-dark()`. */
function resolveColour(canvas: HTMLCanvasElement, value: string): string {
  canvas.style.color = value
  const { color } = getComputedStyle(canvas)
  canvas.style.color = ''
  return color
}
