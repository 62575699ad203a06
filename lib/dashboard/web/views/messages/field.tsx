// The component that holds the message diagram's canvas, its lane names and the tooltip for the message under the pointer.

import type { Signal } from '@preact/signals'
import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks'
import { type Arrow, type Chain, duration, saying, type Wish } from '../../../views/index.js'
import { moment } from '../../clock.js'
import type { Play } from '../../play.js'
import { colouring } from '../../theme.js'
import type { Drawing } from './drawing.js'
import type { Ground, Size } from './ground.js'
import { Hand } from './hand.js'
import { LaneNames } from './lanes.js'
import { type Pointed, Sight } from './sight.js'
import { spanOf } from './time.js'

export interface Count {
  readonly count: number
  /** Whether there are too many messages to draw individually. */
  readonly isMany: boolean
}

interface Props {
  readonly play: Play
  readonly drawing: Drawing
  readonly wish: Wish
  readonly chain: Chain | undefined
  readonly seen: Signal<Count>
  readonly pointed: Pointed
}

export function Field({ play, drawing, wish, chain, seen, pointed }: Props) {
  const box = useRef<HTMLDivElement>(null)
  const canvas = useRef<HTMLCanvasElement>(null)
  const probe = useRef<HTMLSpanElement>(null)
  const sight = useMemo(() => new Sight(play, drawing, pointed), [play])
  sight.chain = chain
  const size = useSize(canvas)
  const span = spanOf(play)
  const [ground, setGround] = useState<Ground | undefined>(undefined)
  const { focus } = sight
  colouring.value // Subscribe to the theme, so that the canvas is repainted when it changes.

  useLayoutEffect(() => {
    const now = sight.paint(canvas.current as HTMLCanvasElement, probe.current as HTMLSpanElement, { size, span, wish })
    if (now === undefined) return
    if (ground?.lanes !== now.ground.lanes || ground.ys.join() !== now.ground.ys.join()) setGround(now.ground)
    const isMany = now.arrows === undefined
    if (seen.value.count !== now.count || seen.value.isMany !== isMany) seen.value = { count: now.count, isMany }
  })
  useLayoutEffect(() => {
    const hand = new Hand(box.current as HTMLDivElement, canvas.current as HTMLCanvasElement, sight)
    return () => hand.stop()
  }, [sight])
  return (
    <div
      ref={box}
      class="messages-field"
      role="application"
      aria-label="Messages over time"
      aria-describedby="messages-keys"
      // biome-ignore lint/a11y/noNoninteractiveTabindex: the picture is moved, zoomed and read by keys
      tabIndex={0}
      onKeyDown={sight.press}
    >
      <span ref={probe} hidden />
      <p id="messages-keys" class="only-read">
        Use up and down to select a message, Enter to follow it, left and right to move through time, and plus and minus to zoom.
      </p>
      {ground !== undefined && <LaneNames play={play} ground={ground} />}
      <canvas ref={canvas} />
      {focus !== undefined && <Tip {...focus} />}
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
function Tip({ message }: Arrow) {
  return (
    <output class="tip">
      <span class="soft">
        {moment(message.atUs, 1)}, {message.isLost === true ? 'lost' : `after ${duration(message.atUs - message.sentUs)}`}:{' '}
      </span>
      <b>{message.from}</b> → <b>{message.to}</b> {saying(message)}
    </output>
  )
}
