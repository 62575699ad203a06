// A virtualized tree list that renders only the visible rows. All rows have the same height.

import type { ComponentChildren } from 'preact'
import { useLayoutEffect, useRef, useState } from 'preact/hooks'

interface VirtualListProps<T> {
  readonly lines: readonly T[]
  /** The height of one row, in pixels. */
  readonly height: number
  readonly label: string
  /** The index of the row that has the keyboard focus. The list scrolls to it when it changes. */
  readonly current: number
  readonly idOf: (index: number) => string
  readonly onKey: (event: KeyboardEvent) => void
  readonly draw: (line: T, index: number) => ComponentChildren
}

const overscanRows = 8 // The number of extra rows that are rendered above and below the visible area.

export function VirtualList<T>({ lines, height, label, current, idOf, onKey, draw }: VirtualListProps<T>) {
  const box = useRef<HTMLDivElement>(null)
  const [range, setRange] = useState({ first: 0, last: 40 })
  const updateRange = (): void => {
    const { scrollTop = 0, clientHeight = 0 } = box.current ?? {}
    const first = Math.max(0, Math.floor(scrollTop / height) - overscanRows)
    const last = Math.ceil((scrollTop + clientHeight) / height) + overscanRows
    setRange(before => (first === before.first && last === before.last ? before : { first, last }))
  }
  useLayoutEffect(() => {
    updateRange()
    const observer = new ResizeObserver(updateRange)
    observer.observe(box.current as HTMLDivElement)
    return () => observer.disconnect()
  }, [height])
  useLayoutEffect(() => {
    const { current: element } = box
    if (element === null || current < 0 || !element.contains(document.activeElement)) return
    const top = current * height
    if (top < element.scrollTop) element.scrollTop = top
    else if (top + height > element.scrollTop + element.clientHeight)
      element.scrollTop = top + height - element.clientHeight
  }, [current])
  const last = Math.min(lines.length, range.last)
  const rendered = lines.slice(Math.min(range.first, last), last)
  return (
    <div
      ref={box}
      class="long-list"
      role="tree"
      aria-label={label}
      tabIndex={0}
      aria-activedescendant={current >= range.first && current < last ? idOf(current) : undefined}
      onScroll={updateRange}
      onKeyDown={onKey}
    >
      <div role="presentation" style={{ height: `${lines.length * height}px`, position: 'relative' }}>
        <div
          role="presentation"
          style={{ position: 'absolute', insetInline: 0, top: `${Math.min(range.first, last) * height}px` }}
        >
          {rendered.map((line, at) => draw(line, Math.min(range.first, last) + at))}
        </div>
      </div>
    </div>
  )
}
