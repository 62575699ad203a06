// The component that holds the message diagram's canvas, its lane names and the tooltip for the message under the
// pointer.

import type { Signal } from '@preact/signals'
import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks'
import { type Arrow, describeMessage, type MessageFilter, type MessageHighlight } from '../../../views/index.js'
import type { DashboardState } from '../../dashboard-state.js'
import { formatDisplayTime, formatLatency } from '../../format-time.js'
import { colourScheme } from '../../theme.js'
import { DiagramController, type FocusedMessageId } from './diagram-controller.js'
import type { DiagramRenderer } from './diagram-renderer.js'
import type { DiagramGeometry, Size } from './geometry.js'
import { PointerInput } from './gestures.js'
import { LaneNames } from './lane-names.js'
import { visibleSpan } from './time-range.js'

export interface VisibleMessageCount {
  readonly count: number
  /** Whether there are too many messages to draw individually. */
  readonly isAggregated: boolean
}

interface Props {
  readonly dashboard: DashboardState
  readonly renderer: DiagramRenderer
  readonly filter: MessageFilter
  readonly chain: MessageHighlight | undefined
  readonly visibleCount: Signal<VisibleMessageCount>
  readonly focusedId: FocusedMessageId
}

export function DiagramCanvas({ dashboard, renderer, filter, chain, visibleCount, focusedId }: Props) {
  const box = useRef<HTMLDivElement>(null)
  const canvas = useRef<HTMLCanvasElement>(null)
  const probe = useRef<HTMLSpanElement>(null)
  const controller = useMemo(() => new DiagramController(dashboard, renderer, focusedId), [dashboard])
  controller.chain = chain
  const size = useSize(canvas)
  const span = visibleSpan(dashboard)
  const [geometry, setGeometry] = useState<DiagramGeometry | undefined>(undefined)
  const { focus } = controller
  colourScheme.value // Subscribe to the theme, so that the canvas is repainted when it changes.

  useLayoutEffect(() => {
    const frame = controller.paint(canvas.current as HTMLCanvasElement, probe.current as HTMLSpanElement, {
      size,
      span,
      filter
    })
    if (frame === undefined) return
    if (geometry?.lanes !== frame.geometry.lanes || geometry.ys.join() !== frame.geometry.ys.join())
      setGeometry(frame.geometry)
    const isAggregated = frame.arrows === undefined
    if (visibleCount.value.count !== frame.count || visibleCount.value.isAggregated !== isAggregated)
      visibleCount.value = { count: frame.count, isAggregated }
  })
  useLayoutEffect(() => {
    const input = new PointerInput(box.current as HTMLDivElement, canvas.current as HTMLCanvasElement, controller)
    return () => input.stop()
  }, [controller])
  return (
    <div
      ref={box}
      class="messages-field"
      role="application"
      aria-label="Messages over time"
      aria-describedby="messages-keys"
      // biome-ignore lint/a11y/noNoninteractiveTabindex: the picture is moved, zoomed and read by keys
      tabIndex={0}
      onKeyDown={controller.handleKeyDown}
    >
      <span ref={probe} hidden />
      <p id="messages-keys" class="only-read">
        Use up and down to select a message, Enter to follow it, left and right to move through time, and plus and minus
        to zoom.
      </p>
      {geometry !== undefined && <LaneNames dashboard={dashboard} geometry={geometry} />}
      <canvas ref={canvas} />
      {focus !== undefined && <MessageTooltip {...focus} />}
    </div>
  )
}

function useSize(canvas: { readonly current: HTMLCanvasElement | null }): Size {
  const [size, setSize] = useState<Size>({ width: 0, height: 0 })
  useLayoutEffect(() => {
    const element = canvas.current as HTMLCanvasElement
    const measure = (): void => setSize({ width: element.clientWidth, height: element.clientHeight })
    const observer = new ResizeObserver(measure)
    observer.observe(element)
    measure()
    return () => observer.disconnect()
  }, [])
  return size
}

/** Displays the content of a message. It is placed below the diagram so that it does not cover any arrows. */
function MessageTooltip({ message }: Arrow) {
  return (
    <output class="tip">
      <span class="soft">
        {formatDisplayTime(message.atUs, 1)},{' '}
        {message.isLost === true ? 'lost' : `after ${formatLatency(message.sentUs, message.atUs)}`}:{' '}
      </span>
      <b>{message.from}</b> → <b>{message.to}</b> {describeMessage(message)}
    </output>
  )
}
