// Computes the positions of the ring's members and of the labels of messages in flight.

export interface Point {
  readonly x: number
  readonly y: number
}

export interface Size {
  readonly width: number
  readonly height: number
}

export interface Seats {
  /** The centres of the members. The first is at the top, and the others follow clockwise. */
  readonly points: readonly Point[]
  readonly radius: number
}

const captionHeight = 26 // The space for captions above the upper members and below the lower ones.
const captionWidth = 128
const stretchMax = 1.45 // The ring may be stretched by up to this factor, because labels are wider than they are tall.
const laneOffset = 7
const spreadRounds = 6
const gap = 4

export function seatsIn({ width, height }: Size, count: number): Seats {
  const radius = Math.min(count > 3 ? 36 : 46, Math.max(count > 5 ? 29 : 35, Math.min(width, height) / 8))
  const units = Array.from({ length: count }, (_, at) => ({
    x: Math.sin((2 * Math.PI * at) / count),
    y: -Math.cos((2 * Math.PI * at) / count)
  }))
  if (count < 2) return { radius, points: units.map(() => ({ x: width / 2, y: height / 2 })) }
  const lowest = Math.max(...units.map(({ y }) => y))
  const widest = Math.max(0.5, ...units.map(({ x }) => x))
  const across = (width - captionWidth) / 2 / widest
  const down = Math.min(across * stretchMax, (height - 2 * (radius + captionHeight)) / (1 + lowest))
  const middle = height / 2 + (down * (1 - lowest)) / 2
  return { radius, points: units.map(({ x, y }) => ({ x: width / 2 + x * Math.min(across, down * stretchMax), y: middle + y * down })) }
}

/**
 * Returns a message's path from the edge of one member to the edge of another. It is offset to the right, so that a
 * response does not overlap its request.
 */
export function wayBetween(from: Point, to: Point, radius: number): readonly [start: Point, end: Point] {
  const length = Math.hypot(to.x - from.x, to.y - from.y) || 1
  const [x, y] = [(to.x - from.x) / length, (to.y - from.y) / length]
  const beside = (point: Point, along: number): Point => ({
    x: point.x + x * along - y * laneOffset,
    y: point.y + y * along + x * laneOffset
  })
  return [beside(from, radius + gap), beside(to, -radius - gap)]
}

export const between = (from: Point, to: Point, share: number): Point => ({
  x: from.x + (to.x - from.x) * share,
  y: from.y + (to.y - from.y) * share
})

export type Box = Point & Size

/**
 * Moves the boxes away from each other and from the members, and keeps them within the available width. The result is
 * stable, so moving one box slightly moves the others only slightly.
 */
export function spread(boxes: readonly Box[], { points, radius }: Seats, room: Size): Point[] {
  const moved = boxes.map(box => ({ ...box }))
  const members = points.map(point => ({ ...point, width: 2 * radius, height: 2 * radius }))
  for (let round = 0; round < spreadRounds; round++)
    for (const box of moved) {
      for (const other of moved) if (other !== box) Object.assign(box, pushed(box, other, 0.5))
      for (const member of members) Object.assign(box, pushed(box, member, 1))
      box.x = Math.max(box.width / 2, Math.min(room.width - box.width / 2, box.x))
    }
  return moved
}

function pushed(box: Box, other: Box, share: number): Point {
  const [x, y] = [box.x - other.x, box.y - other.y || 0.5]
  const apart = ((x / ((box.width + other.width) / 2 + gap)) ** 4 + (y / ((box.height + other.height) / 2 + gap)) ** 4) ** 0.25
  const push = apart >= 1 ? 0 : (1 / apart - 1) * share
  return { x: box.x + x * push, y: box.y + y * push }
}
