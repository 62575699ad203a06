// Draws the store members in a circle, with their election timers and the messages in flight between them.

import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import { counted } from '../../../../runtime/std/index.js'
import type { Action } from '../../../actions/index.js'
import type { RingMember, RingMessage, Ring as RingModel } from '../../../views/index.js'
import { between, type Point, type Seats, type Size, seatsIn, spread, wayBetween } from './places.js'

interface RingProps {
  readonly ring: RingModel
  readonly us: number
  /** The members to highlight because the current caption mentions them. `message` does the same for a message. */
  readonly about: readonly string[]
  readonly message: number | undefined
  /** This is undefined if the source does not allow the user to interfere with elections. */
  readonly act: ((action: Action) => void) | undefined
  readonly inspect: (address: string) => void
}

const flightsMax = 24
const lineLength = 14 // A label with more characters than this is wrapped onto two lines.
const letterWidth = 7.2
const lineHeight = 15
const widthPerSpeaker = 190
const dotSize = 14
const turnShareMin = 0.1

export function Ring({ ring, us, about, message, act, inspect }: RingProps) {
  const box = useRef<HTMLDivElement>(null)
  const [room, setRoom] = useState<Size>({ width: 0, height: 0 })
  useLayoutEffect(() => {
    const element = box.current as HTMLDivElement
    const measure = (): void => setRoom({ width: element.clientWidth, height: element.clientHeight })
    const observer = new ResizeObserver(measure)
    observer.observe(element)
    measure()
    return () => observer.disconnect()
  }, [])
  const seats = seatsIn(room, ring.members.length)
  const turnUs = useTurnUs(ring)
  const flights = flightsOf(ring, seats, room, message)
  return (
    <div class={ring.members.length > 5 ? 'ring many' : 'ring'} ref={box} style={{ '--radius': `${seats.radius}px` }}>
      <svg aria-hidden="true">
        <polygon points={seats.points.map(({ x, y }) => `${x},${y}`).join(' ')} />
        {flights.map(flight => (
          <Way key={flight.message.id} flight={flight} />
        ))}
      </svg>
      {ring.members.map((member, at) => {
        const { address, timeOut, timer } = member
        const point = seats.points[at] as Point
        const canTimeOut = act !== undefined && timeOut !== undefined
        return (
          <Seat
            key={address}
            member={member}
            point={point}
            left={timer === undefined ? 0 : Math.max(0, timer.untilUs - us) / turnUs}
            caption={captionOf(member, ring, us)}
            classes={`${sideOf(point, room)} ${about.includes(address) ? 'about' : ''} ${timer === undefined ? '' : 'timed'}`}
            does={canTimeOut ? 'Time out now' : 'Show details'}
            press={() => (canTimeOut ? act(timeOut) : inspect(address))}
          />
        )
      })}
      {flights.map(flight => (
        <Words key={flight.message.id} flight={flight} ring={ring} isMeant={flight.message.id === message} act={act} />
      ))}
    </div>
  )
}

// Members -----------------------------------------------------------------------------------------------------

/**
 * Returns the duration that a full timer circle represents. All members share this scale and it rarely changes, so the
 * shortest arc belongs to the timer that expires first.
 */
function useTurnUs({ members }: RingModel): number {
  const turnUs = useRef(1)
  const longestUs = Math.max(0, ...members.map(({ timer }) => (timer === undefined ? 0 : timer.untilUs - timer.sinceUs)))
  if (longestUs > turnUs.current || (longestUs > 0 && longestUs < turnUs.current * turnShareMin)) turnUs.current = longestUs
  return turnUs.current
}

/** Returns the CSS classes that place a member's caption on the outside of the ring. */
const sideOf = ({ x, y }: Point, { width, height }: Size): string =>
  `${y < height / 2 ? 'upper' : ''} ${x < width / 2 - 1 ? 'left' : x > width / 2 + 1 ? 'right' : ''}`

interface SeatProps {
  readonly member: RingMember
  readonly point: Point
  /** The time left on the timer, as a share of the full circle. */
  readonly left: number
  readonly caption: string
  readonly classes: string
  readonly does: string
  readonly press: () => void
}

function Seat({ member: { name, state, role, term }, point, left, caption, classes, does, press }: SeatProps) {
  const look = state === 'running' ? role : state
  return (
    <div class={`seat ${look} ${classes}`} style={{ left: `${point.x}px`, top: `${point.y}px` }}>
      <button type="button" title={does} aria-label={`${name}, ${roleWords[look]}, term ${term}: ${does.toLowerCase()}`} onClick={press}>
        <svg viewBox="0 0 100 100" aria-hidden="true">
          <circle cx="50" cy="50" r="46" />
          {left > 0 && <circle class="timer" cx="50" cy="50" r="46" pathLength={1} stroke-dasharray={`${left} 1`} />}
        </svg>
        <b>{name}</b>
        {role !== 'recovering' && <span>term {term}</span>}
      </button>
      <p>{caption}</p>
    </div>
  )
}

const roleWords: Readonly<Record<RingMember['role'] | 'down' | 'paused', string>> = {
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
function captionOf({ address, state, role, leader, vote, votes, timer }: RingMember, { members }: RingModel, us: number): string {
  if (state !== 'running') return roleWords[state]
  const needed = Math.floor(members.filter(member => member.role !== 'learner').length / 2) + 1
  if (role === 'candidate') return `${counted(votes.length, 'vote')}, needs ${needed}`
  const chosen = members.find(member => member.address === vote && vote !== address)
  if (role === 'follower' && leader === '' && chosen !== undefined) return `voted for ${chosen.name}`
  if (role !== 'follower' || timer === undefined) return roleWords[role]
  return `times out in ${Math.max(0, Math.ceil((timer.untilUs - us) / 1000))} ms`
}

// Messages ----------------------------------------------------------------------------------------------------

interface Flight {
  readonly message: RingMessage
  readonly start: Point
  readonly end: Point
  readonly place: Point
  /** The lines of the label. If there are none, the message is drawn as a dot. */
  readonly lines: readonly string[]
}

/**
 * Selects the messages that get a label. If the ring is crowded, only a few messages with distinct labels do, starting
 * with the highlighted one.
 */
function speakersOf(messages: readonly RingMessage[], memberCount: number, room: Size, meant: number | undefined): readonly RingMessage[] {
  if (memberCount <= 3 && messages.length <= 4) return messages
  const ordered = messages.toSorted((a, b) => Number(b.id === meant) - Number(a.id === meant))
  const different = ordered.filter((message, at) => ordered.findIndex(({ word }) => word === message.word) === at)
  return different.slice(0, Math.max(1, Math.floor(room.width / widthPerSpeaker)))
}

function flightsOf({ members, messages }: RingModel, seats: Seats, room: Size, meant: number | undefined): Flight[] {
  const pointOf = (address: string): Point | undefined => seats.points[members.findIndex(member => member.address === address)]
  const shown = messages.filter(({ id }, at) => at < flightsMax || id === meant)
  const speakers = speakersOf(shown, members.length, room, meant)
  const flights = shown.flatMap(message => {
    const [from, to] = [pointOf(message.from), pointOf(message.to)]
    if (from === undefined || to === undefined) return []
    const [start, end] = wayBetween(from, to, seats.radius)
    const lines = speakers.includes(message) ? linesOf(message.word) : []
    const width = dotSize + Math.max(0, ...lines.map(({ length }) => length)) * letterWidth
    const height = Math.max(dotSize, lines.length * lineHeight + 8)
    // Shorten the label's path so that it covers neither the sender nor the receiver.
    const inset = Math.min(0.45, width / 2 / Math.abs(end.x - start.x), height / 2 / Math.abs(end.y - start.y))
    const progress = message.state === 'lost' ? Math.min(0.5, message.progress) : message.progress
    return [{ message, start, end, lines, box: { ...between(start, end, inset + (1 - 2 * inset) * progress), width, height } }]
  })
  const places = spread(
    flights.map(({ box }) => box),
    seats,
    room
  )
  return flights.map((flight, at) => ({ ...flight, place: places[at] as Point }))
}

/** Splits a long label into two lines at the space nearest to its middle. */
function linesOf(word: string): string[] {
  const spaces = [...word.matchAll(/ /g)].map(({ index }) => index)
  const [at] = spaces.sort((a, b) => Math.abs(a - word.length / 2) - Math.abs(b - word.length / 2))
  return word.length <= lineLength || at === undefined ? [word] : [word.slice(0, at), word.slice(at + 1)]
}

function Way({ flight: { message, start, end, lines } }: { readonly flight: Flight }) {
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

interface WordsProps {
  readonly flight: Flight
  readonly ring: RingModel
  readonly isMeant: boolean
  readonly act: RingProps['act']
}

function Words({ flight: { message, place, lines }, ring, isMeant, act }: WordsProps) {
  const { from, to, word, kind, state, drop } = message
  const nameOf = (address: string): string => ring.members.find(member => member.address === address)?.name ?? address
  const canDrop = act !== undefined && drop !== undefined && state === 'flying'
  return (
    <button
      type="button"
      class={`flight ${kind} ${state} ${isMeant ? 'about' : ''}`}
      style={{ translate: `calc(${place.x}px - 50%) calc(${place.y}px - 50%)` }}
      title={canDrop ? 'Drop this message' : word}
      aria-label={`${nameOf(from)} to ${nameOf(to)}, “${word}”${canDrop ? ': drop it' : state === 'lost' ? ', lost' : ''}`}
      aria-disabled={!canDrop}
      onClick={() => canDrop && act(drop)}
    >
      {lines.map(line => (
        <span key={line}>{line}</span>
      ))}
    </button>
  )
}
