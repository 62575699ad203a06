// Computes the positions of the ring's members and of the labels of messages in flight.

export interface Point {
  readonly x: number
  readonly y: number
}

export interface Size {
  readonly width: number
  readonly height: number
}

export interface RingLayout {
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

export function layOutMembers({ width, height }: Size, count: number): RingLayout {
  const radius = Math.min(count > 3 ? 36 : 46, Math.max(count > 5 ? 29 : 35, Math.min(width, height) / 8))
  const units = Array.from({ length: count }, (_, at) => ({
    x: Math.sin((2 * Math.PI * at) / count),
    y: -Math.cos((2 * Math.PI * at) / count)
  }))
  if (count < 2) return { radius, points: units.map(() => ({ x: width / 2, y: height / 2 })) }
  const lowest = Math.max(...units.map(({ y }) => y))
  const widest = Math.max(0.5, ...units.map(({ x }) => x))
  const radiusX = (width - captionWidth) / 2 / widest
  const radiusY = Math.min(radiusX * stretchMax, (height - 2 * (radius + captionHeight)) / (1 + lowest))
  const middle = height / 2 + (radiusY * (1 - lowest)) / 2
  return {
    radius,
    points: units.map(({ x, y }) => ({
      x: width / 2 + x * Math.min(radiusX, radiusY * stretchMax),
      y: middle + y * radiusY
    }))
  }
}

/**
 * Returns a message's path from the edge of one member to the edge of another. It is offset to the right, so that a
 * response does not overlap its request.
 */
export function pathBetween(from: Point, to: Point, radius: number): readonly [start: Point, end: Point] {
  const length = Math.hypot(to.x - from.x, to.y - from.y) || 1
  const [x, y] = [(to.x - from.x) / length, (to.y - from.y) / length]
  const offsetPoint = (point: Point, along: number): Point => ({
    x: point.x + x * along - y * laneOffset,
    y: point.y + y * along + x * laneOffset
  })
  return [offsetPoint(from, radius + gap), offsetPoint(to, -radius - gap)]
}

export const interpolate = (from: Point, to: Point, fraction: number): Point => ({
  x: from.x + (to.x - from.x) * fraction,
  y: from.y + (to.y - from.y) * fraction
})

export type Box = Point & Size

/**
 * Moves the boxes away from each other and from the members, and keeps them within the available width. The result is
 * stable, so moving one box slightly moves the others only slightly.
 */
export function separateLabels(boxes: readonly Box[], { points, radius }: RingLayout, bounds: Size): Point[] {
  const moved = boxes.map(box => ({ ...box }))
  const members = points.map(point => ({ ...point, width: 2 * radius, height: 2 * radius }))
  for (let round = 0; round < spreadRounds; round++)
    for (const box of moved) {
      for (const other of moved) if (other !== box) Object.assign(box, pushAway(box, other, 0.5))
      for (const member of members) Object.assign(box, pushAway(box, member, 1))
      box.x = Math.max(box.width / 2, Math.min(bounds.width - box.width / 2, box.x))
    }
  return moved
}

function pushAway(box: Box, other: Box, fraction: number): Point {
  const [x, y] = [box.x - other.x, box.y - other.y || 0.5]
  const distance =
    ((x / ((box.width + other.width) / 2 + gap)) ** 4 + (y / ((box.height + other.height) / 2 + gap)) ** 4) ** 0.25
  const push = distance >= 1 ? 0 : (1 / distance - 1) * fraction
  return { x: box.x + x * push, y: box.y + y * push }
}
