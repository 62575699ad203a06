// Draws the store members in a circle, with their election timers and the messages in flight between them.

import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import { formatCount } from '../../../../../runtime/std/index.js'
import type { Action } from '../../../actions/index.js'
import type { RingMember, RingMessage, Ring as RingModel } from '../../../views/index.js'
import {
  interpolate,
  layOutMembers,
  type Point,
  pathBetween,
  type RingLayout,
  type Size,
  separateLabels
} from './ring-layout.js'

interface RingProps {
  readonly ring: RingModel
  readonly us: number
  /**
   * The members to highlight because the current caption mentions them. `message` is the ID of the message to
   * highlight.
   */
  readonly highlighted: readonly string[]
  readonly message: number | undefined
  /** This is undefined if the source does not allow the user to interfere with elections. */
  readonly performAction: ((action: Action) => void) | undefined
  readonly inspect: (address: string) => void
}

const flightsMax = 24
const lineLength = 14 // A label with more characters than this is wrapped onto two lines.
const letterWidth = 7.2
const lineHeight = 15
const widthPerLabel = 190
const dotSize = 14
const circleFractionMin = 0.1

export function Ring({ ring, us, highlighted, message, performAction, inspect }: RingProps) {
  const box = useRef<HTMLDivElement>(null)
  const [size, setSize] = useState<Size>({ width: 0, height: 0 })
  useLayoutEffect(() => {
    const element = box.current as HTMLDivElement
    const measure = (): void => setSize({ width: element.clientWidth, height: element.clientHeight })
    const observer = new ResizeObserver(measure)
    observer.observe(element)
    measure()
    return () => observer.disconnect()
  }, [])
  const layout = layOutMembers(size, ring.members.length)
  const fullCircleUs = useFullCircleUs(ring)
  const flights = layOutFlights(ring, layout, size, message)
  return (
    <div class={ring.members.length > 5 ? 'ring many' : 'ring'} ref={box} style={{ '--radius': `${layout.radius}px` }}>
      <svg aria-hidden="true">
        <polygon points={layout.points.map(({ x, y }) => `${x},${y}`).join(' ')} />
        {flights.map(flight => (
          <FlightArrow key={flight.message.id} flight={flight} />
        ))}
      </svg>
      {ring.members.map((member, at) => {
        const { address, timeoutAction, timer } = member
        const point = layout.points[at] as Point
        const canTimeOut = performAction !== undefined && timeoutAction !== undefined
        return (
          <MemberCircle
            key={address}
            member={member}
            point={point}
            timerFraction={timer === undefined ? 0 : Math.max(0, timer.untilUs - us) / fullCircleUs}
            caption={captionOf(member, ring, us)}
            classes={`${sideOf(point, size)} ${highlighted.includes(address) ? 'about' : ''} ${timer === undefined ? '' : 'timed'}`}
            actionLabel={canTimeOut ? 'Time out now' : 'Show details'}
            press={() => (canTimeOut ? performAction(timeoutAction) : inspect(address))}
          />
        )
      })}
      {flights.map(flight => (
        <FlightLabel
          key={flight.message.id}
          flight={flight}
          ring={ring}
          isHighlighted={flight.message.id === message}
          performAction={performAction}
        />
      ))}
    </div>
  )
}

// Members -----------------------------------------------------------------------------------------------------

/**
 * Returns the duration that a full timer circle represents. All members share this scale and it rarely changes, so the
 * shortest arc belongs to the timer that expires first.
 */
function useFullCircleUs({ members }: RingModel): number {
  const fullCircleUs = useRef(1)
  const longestUs = Math.max(
    0,
    ...members.map(({ timer }) => (timer === undefined ? 0 : timer.untilUs - timer.sinceUs))
  )
  if (longestUs > fullCircleUs.current || (longestUs > 0 && longestUs < fullCircleUs.current * circleFractionMin))
    fullCircleUs.current = longestUs
  return fullCircleUs.current
}

/** Returns the CSS classes that place a member's caption on the outside of the ring. */
const sideOf = ({ x, y }: Point, { width, height }: Size): string =>
  `${y < height / 2 ? 'upper' : ''} ${x < width / 2 - 1 ? 'left' : x > width / 2 + 1 ? 'right' : ''}`

interface MemberCircleProps {
  readonly member: RingMember
  readonly point: Point
  /** The time left on the timer, as a share of the full circle. */
  readonly timerFraction: number
  readonly caption: string
  readonly classes: string
  readonly actionLabel: string
  readonly press: () => void
}

function MemberCircle({
  member: { name, state, role, term },
  point,
  timerFraction,
  caption,
  classes,
  actionLabel,
  press
}: MemberCircleProps) {
  const status = state === 'running' ? role : state
  return (
    <div class={`seat ${status} ${classes}`} style={{ left: `${point.x}px`, top: `${point.y}px` }}>
      <button
        type="button"
        title={actionLabel}
        aria-label={`${name}, ${roleLabels[status]}, term ${term}: ${actionLabel.toLowerCase()}`}
        onClick={press}
      >
        <svg viewBox="0 0 100 100" aria-hidden="true">
          <circle cx="50" cy="50" r="46" />
          {timerFraction > 0 && (
            <circle class="timer" cx="50" cy="50" r="46" pathLength={1} stroke-dasharray={`${timerFraction} 1`} />
          )}
        </svg>
        <b>{name}</b>
        {role !== 'recovering' && <span>term {term}</span>}
      </button>
      <p>{caption}</p>
    </div>
  )
}

const roleLabels: Readonly<Record<RingMember['role'] | 'down' | 'paused', string>> = {
  leader: 'leader',
  candidate: 'candidate',
  preCandidate: 'timed out',
  follower: 'follower',
  learner: 'learner',
  recovering: 'recovering',
  down: 'down',
  paused: 'paused'
}

/** Returns a one-line caption with the most relevant part of the member's current state. */
function captionOf(
  { address, state, role, leader, vote, votes, timer }: RingMember,
  { members }: RingModel,
  us: number
): string {
  if (state !== 'running') return roleLabels[state]
  const needed = Math.floor(members.filter(member => member.role !== 'learner').length / 2) + 1
  if (role === 'candidate') return `${formatCount(votes.length, 'vote')}, needs ${needed}`
  const votedFor = members.find(member => member.address === vote && vote !== address)
  if (role === 'follower' && leader === '' && votedFor !== undefined) return `voted for ${votedFor.name}`
  if (role !== 'follower' || timer === undefined) return roleLabels[role]
  return `times out in ${Math.max(0, Math.ceil((timer.untilUs - us) / 1000))} ms`
}

// Messages ----------------------------------------------------------------------------------------------------

interface Flight {
  readonly message: RingMessage
  readonly start: Point
  readonly end: Point
  readonly position: Point
  /** The lines of the label. If there are none, the message is drawn as a dot. */
  readonly lines: readonly string[]
}

/**
 * Selects the messages that get a label. If the ring is crowded, only a few messages with distinct labels do, starting
 * with the highlighted one.
 */
function selectLabelledMessages(
  messages: readonly RingMessage[],
  memberCount: number,
  size: Size,
  highlightedId: number | undefined
): readonly RingMessage[] {
  if (memberCount <= 3 && messages.length <= 4) return messages
  const ordered = messages.toSorted((a, b) => Number(b.id === highlightedId) - Number(a.id === highlightedId))
  const different = ordered.filter((message, at) => ordered.findIndex(({ label }) => label === message.label) === at)
  return different.slice(0, Math.max(1, Math.floor(size.width / widthPerLabel)))
}

function layOutFlights(
  { members, messages }: RingModel,
  layout: RingLayout,
  size: Size,
  highlightedId: number | undefined
): Flight[] {
  const pointOf = (address: string): Point | undefined =>
    layout.points[members.findIndex(member => member.address === address)]
  const displayed = messages.filter(({ id }, at) => at < flightsMax || id === highlightedId)
  const labelled = selectLabelledMessages(displayed, members.length, size, highlightedId)
  const flights = displayed.flatMap(message => {
    const [from, to] = [pointOf(message.from), pointOf(message.to)]
    if (from === undefined || to === undefined) return []
    const [start, end] = pathBetween(from, to, layout.radius)
    const lines = labelled.includes(message) ? wrapLabel(message.label) : []
    const width = dotSize + Math.max(0, ...lines.map(({ length }) => length)) * letterWidth
    const height = Math.max(dotSize, lines.length * lineHeight + 8)
    // Shorten the label's path so that it covers neither the sender nor the receiver.
    const inset = Math.min(0.45, width / 2 / Math.abs(end.x - start.x), height / 2 / Math.abs(end.y - start.y))
    const progress = message.state === 'lost' ? Math.min(0.5, message.progress) : message.progress
    return [
      {
        message,
        start,
        end,
        lines,
        box: { ...interpolate(start, end, inset + (1 - 2 * inset) * progress), width, height }
      }
    ]
  })
  const positions = separateLabels(
    flights.map(({ box }) => box),
    layout,
    size
  )
  return flights.map((flight, at) => ({ ...flight, position: positions[at] as Point }))
}

/** Splits a long label into two lines at the space nearest to its middle. */
function wrapLabel(label: string): string[] {
  const spaces = [...label.matchAll(/ /g)].map(({ index }) => index)
  const [at] = spaces.sort((a, b) => Math.abs(a - label.length / 2) - Math.abs(b - label.length / 2))
  return label.length <= lineLength || at === undefined ? [label] : [label.slice(0, at), label.slice(at + 1)]
}

function FlightArrow({ flight: { message, start, end, lines } }: { readonly flight: Flight }) {
  const isLost = message.state === 'lost'
  const length = Math.hypot(end.x - start.x, end.y - start.y)
  const degrees = (Math.atan2(end.y - start.y, end.x - start.x) * 180) / Math.PI
  return (
    <path
      class={`${message.kind} ${message.state} ${lines.length === 0 ? 'faint' : ''}`}
      transform={`translate(${start.x} ${start.y}) rotate(${degrees})`}
      d={isLost ? `M0 0H${length / 2}` : `M0 0H${length}m-7 -4l7 4l-7 4`}
    />
  )
}

interface FlightLabelProps {
  readonly flight: Flight
  readonly ring: RingModel
  readonly isHighlighted: boolean
  readonly performAction: RingProps['performAction']
}

function FlightLabel({ flight: { message, position, lines }, ring, isHighlighted, performAction }: FlightLabelProps) {
  const { from, to, label, kind, state, dropAction } = message
  const nameOf = (address: string): string => ring.members.find(member => member.address === address)?.name ?? address
  const canDrop = performAction !== undefined && dropAction !== undefined && state === 'flying'
  return (
    <button
      type="button"
      class={`flight ${kind} ${state} ${isHighlighted ? 'about' : ''}`}
      style={{ translate: `calc(${position.x}px - 50%) calc(${position.y}px - 50%)` }}
      title={canDrop ? 'Drop this message' : label}
      aria-label={`${nameOf(from)} to ${nameOf(to)}, “${label}”${canDrop ? ': drop it' : state === 'lost' ? ', lost' : ''}`}
      aria-disabled={!canDrop}
      onClick={() => canDrop && performAction(dropAction)}
    >
      {lines.map(line => (
        <span key={line}>{line}</span>
      ))}
    </button>
  )
}
