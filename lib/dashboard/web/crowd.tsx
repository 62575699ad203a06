// Draws a large cluster's nodes as small squares that fill up with pods. Nodes with problems also get a card below.

import type { RefObject } from 'preact'
import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import { isRemarkable, type Machine, podsInWords } from '../views/index.js'
import type { Play } from './play.js'
import { colouring } from './theme.js'

export const crowdMin = 25
const cardsMax = 8
const gap = 2
const failedHeight = 2 // A failed pod is marked by a line at the top of its node, because one pod among many would be too small to see.
/** Squares get smaller as the cluster grows, so that a thousand nodes fit without scrolling. */
const cellOf = (count: number): number => (count > 500 ? 9 : count > 150 ? 12 : 18)
const headroom = 1.3 // The scale leaves free space, so that even the fullest node does not fill its square.

/** In a large cluster, only the selected nodes and those with problems get a card. */
export function remarkable(workers: readonly Machine[], chosen: string | undefined): Machine[] {
  const first = workers.filter(({ name, parts }) => name === chosen || parts.some(({ address }) => address === chosen))
  return [...new Set([...first, ...workers.filter(isRemarkable)])].slice(0, cardsMax)
}

export function Crowd({ play, workers }: { readonly play: Play; readonly workers: readonly Machine[] }) {
  const canvas = useRef<HTMLCanvasElement>(null)
  const [at, setAt] = useState(0)
  const colours = colouring.value
  const cell = cellOf(workers.length)
  const columns = useColumns(canvas, cell)
  useLayoutEffect(() => {
    if (canvas.current !== null) draw(canvas.current, workers, columns, inksNow(canvas.current, colours), play.selection.value?.name)
  }, [workers, columns, colours, play.selection.value])
  const named = (index: number): string => {
    const machine = workers[index]
    if (machine === undefined) return ''
    return [machine.name, machine.state === 'running' ? '' : machine.state, ...machine.troubles, podsInWords(machine.pods)]
      .filter(Boolean)
      .join(', ')
  }
  const under = ({ offsetX, offsetY }: MouseEvent): number =>
    Math.floor(offsetY / cell) * columns + Math.min(columns - 1, Math.floor(offsetX / cell))
  const choose = (index: number): void => {
    const machine = workers[index]
    if (machine !== undefined) play.select('machine', machine.name)
  }
  const key = (event: KeyboardEvent): void => {
    const step = { ArrowLeft: -1, ArrowRight: 1, ArrowUp: -columns, ArrowDown: columns }[event.key]
    if (event.key === 'Enter') choose(at)
    else if (step !== undefined) setAt(Math.max(0, Math.min(workers.length - 1, at + step)))
    else return
    event.preventDefault()
  }
  const ready = workers.filter(machine => !isRemarkable(machine)).length
  return (
    <div class="crowd">
      <p class="soft">
        {workers.length} nodes{ready === workers.length ? ', all healthy' : `, ${ready} healthy`}
      </p>
      <canvas
        ref={canvas}
        tabIndex={0}
        role="slider"
        aria-label="Nodes: use the arrow keys to move and Enter to select"
        aria-valuemin={1}
        aria-valuemax={workers.length}
        aria-valuenow={at + 1}
        aria-valuetext={named(at)}
        onKeyDown={key}
        onClick={event => choose(under(event))}
        onMouseMove={event => {
          event.currentTarget.title = named(under(event))
        }}
      />
    </div>
  )
}

/** Returns the number of columns that fit into the canvas's parent element. */
function useColumns(canvas: RefObject<HTMLCanvasElement | null>, cell: number): number {
  const [columns, setColumns] = useState(20)
  useLayoutEffect(() => {
    const box = canvas.current?.parentElement
    if (!box) return
    const observer = new ResizeObserver(() => setColumns(Math.max(1, Math.floor(box.clientWidth / cell))))
    observer.observe(box)
    return () => observer.disconnect()
  }, [cell])
  return columns
}

type Inks = readonly [empty: string, full: string, bad: string, ink: string, starting: string]
let known: { readonly colouring: string; readonly inks: Inks } | undefined

/** Returns the colours from the style sheet. They are cached until the theme changes. */
function inksNow(canvas: HTMLCanvasElement, colouring: string): Inks {
  if (known?.colouring !== colouring) {
    const style = getComputedStyle(canvas)
    const names = ['--line', '--good', '--bad', '--ink', '--soft']
    known = { colouring, inks: names.map(name => resolved(canvas, style.getPropertyValue(name))) as unknown as Inks }
  }
  return known.inks
}

/** Redraws all nodes. This is cheap, because a few thousand rectangles take one or two milliseconds. */
function draw(canvas: HTMLCanvasElement, workers: readonly Machine[], columns: number, inks: Inks, chosen: string | undefined): void {
  const ratio = devicePixelRatio
  const cell = cellOf(workers.length)
  const height = Math.ceil(workers.length / columns) * cell
  canvas.width = columns * cell * ratio
  canvas.height = height * ratio
  canvas.style.width = `${columns * cell}px`
  canvas.style.height = `${height}px`
  const context = canvas.getContext('2d')
  if (context === null) return
  context.scale(ratio, ratio)
  const [empty, full, bad, ink, starting] = inks
  const most = headroom * Math.max(8, ...workers.map(({ pods }) => pods.length))
  const size = cell - gap
  workers.forEach(({ name, state, troubles, pods }, index) => {
    const x = (index % columns) * cell
    const y = Math.floor(index / columns) * cell
    const isWell = state === 'running' && troubles.length === 0
    context.fillStyle = empty
    if (isWell) context.fillRect(x, y, size, size)
    const ready = (pods.filter(pod => pod.state === 'ready').length / most) * size
    const others = (pods.length / most) * size - ready
    context.fillStyle = isWell ? full : empty
    context.fillRect(x, y + size - ready, size, ready)
    context.fillStyle = starting
    context.fillRect(x, y + size - ready - others, size, others)
    context.fillStyle = bad
    if (pods.some(pod => pod.state === 'failed')) context.fillRect(x, y, size, failedHeight)
    context.strokeStyle = name === chosen ? ink : bad
    context.lineWidth = name === chosen ? 2 : 1.5
    context.setLineDash(name === chosen ? [] : [2, 2])
    if (!isWell || name === chosen) context.strokeRect(x + 1, y + 1, size - 2, size - 2)
  })
}

/** Resolves a CSS colour to its computed value, because a canvas does not support `light-dark()`. */
function resolved(canvas: HTMLCanvasElement, value: string): string {
  canvas.style.color = value
  const { color } = getComputedStyle(canvas)
  canvas.style.color = ''
  return color
}
