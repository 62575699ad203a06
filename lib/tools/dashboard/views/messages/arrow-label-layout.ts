// Places the labels of arrows, in pixels.
//
// A label lies next to its own arrow and inside the diagram, and touches no arrow and no other label. If no such place
// exists, the arrow gets no label. Placement depends only on where the arrows lie relative to each other and to the
// edges, so labels move with their arrows.

export interface Segment {
  readonly x1: number
  readonly y1: number
  readonly x2: number
  readonly y2: number
}

/** The text is written along the segment, which runs through its middle. */
export interface ArrowLabel extends Segment {
  /** The index of the arrow that the label belongs to. */
  readonly at: number
  readonly text: string
}

interface NamedArrow extends Segment {
  /** The possible label texts, in order of preference. */
  readonly names: readonly string[]
  /**
   * A response is preferably labelled on the right and other messages on the left, so that a request is read before its
   * response.
   */
  readonly isResponse: boolean
}

interface LayoutArea {
  /** The diagram's bounds, from the top left corner to the bottom right one. */
  readonly box: Segment
  /** The y positions of the lanes, which horizontal text must avoid. */
  readonly ys: readonly number[]
  readonly widthOf: (text: string) => number
}

const halfTextHeightPx = 6
const labelOffsetPx = 9 // The distance from the middle of a parallel label to its arrow.
const gapPx = 6.5 // The distance from the near end of a horizontal label to its arrow.
// The free space beyond a horizontal label, so that it does not seem to belong to the next arrow.
const clearancePx = 14
const overlapPx = 4 // Arrows closer than this count as overlapping, as a request and its response often do.
const arrowheadPx = 8 // The space that stays free at both ends of an arrow.
const anchorFractions = [0.5, 0.25, 0.75]

/** Places the labels greedily, so earlier arrows have priority. */
export function placeLabels(arrows: readonly NamedArrow[], { box, ys, widthOf }: LayoutArea): ArrowLabel[] {
  const labels: ArrowLabel[] = []
  for (const [arrowIndex, arrow] of arrows.entries()) {
    const isFree = ({ position, clearance }: Candidate): boolean =>
      isWithin(position, box) &&
      (!isHorizontal(position) || ys.every(y => Math.abs(y - position.y1) > halfTextHeightPx)) &&
      arrows.every(other => other === arrow || areApart(clearance, other, halfTextHeightPx + 1)) &&
      labels.every(other => areApart(position, other, 2 * halfTextHeightPx))
    for (const name of arrow.names) {
      const found = candidatesOf(arrow, name, widthOf).find(isFree)
      if (found === undefined) continue
      labels.push({ ...found.position, at: arrowIndex, text: found.text })
      break
    }
  }
  return labels
}

interface Candidate {
  readonly text: string
  readonly position: Segment
  /** The segment that other arrows must keep clear of. */
  readonly clearance: Segment
}

/**
 * Returns the possible positions of a label. Horizontal text is easier to read, so it comes first, unless the arrow is
 * nearly horizontal itself. Time runs to the right, so `x2` is never less than `x1`.
 */
function candidatesOf(
  { x1, y1, x2, y2, isResponse }: NamedArrow,
  name: string,
  widthOf: LayoutArea['widthOf']
): Candidate[] {
  const [dx, dy] = [x2 - x1, y2 - y1]
  const length = Math.hypot(dx, dy)
  const [ux, uy] = [dx / length, dy / length]
  // Two overlapping vertical arrows look like one with two heads, so each label shows its arrow's direction.
  const text = dx >= overlapPx ? name : `${name} ${dy > 0 ? '↓' : '↑'}`
  const [width, horizontalWidth] = [widthOf(name), widthOf(text)]
  const horizontal: Candidate[] = []
  const parallel: Candidate[] = []
  for (const fraction of anchorFractions) {
    const [x, y] = [x1 + dx * fraction, y1 + dy * fraction]
    for (const side of isResponse ? [1, -1] : [-1, 1]) {
      const near = x + side * (gapPx + halfTextHeightPx * Math.abs(dx / dy))
      const across = (a: number, b: number): Segment => ({ x1: Math.min(a, b), y1: y, x2: Math.max(a, b), y2: y })
      const far = near + side * horizontalWidth
      if (Math.abs(dy) > dx / 2)
        horizontal.push({
          text,
          position: across(near, far),
          clearance: across(near + side * overlapPx, far + side * clearancePx)
        })
      const [cx, cy] = [x + side * uy * labelOffsetPx, y - side * ux * labelOffsetPx]
      const position = {
        x1: cx - (ux * width) / 2,
        y1: cy - (uy * width) / 2,
        x2: cx + (ux * width) / 2,
        y2: cy + (uy * width) / 2
      }
      if (Math.min(fraction, 1 - fraction) * length >= width / 2 + arrowheadPx)
        parallel.push({ text: name, position, clearance: position })
    }
  }
  return [...horizontal, ...parallel]
}

const isHorizontal = ({ y1, y2 }: Segment): boolean => y1 === y2

const isWithin = ({ x1, y1, x2, y2 }: Segment, box: Segment): boolean =>
  x1 >= box.x1 && x2 <= box.x2 && Math.min(y1, y2) >= box.y1 && Math.max(y1, y2) <= box.y2

function areApart(a: Segment, b: Segment, px: number): boolean {
  if (a.x1 - px > b.x2 || b.x1 - px > a.x2) return true
  // The segments cross.
  if (sideOf(a, b.x1, b.y1) !== sideOf(a, b.x2, b.y2) && sideOf(b, a.x1, a.y1) !== sideOf(b, a.x2, a.y2)) return false
  return (
    Math.min(
      distanceTo(a, b.x1, b.y1),
      distanceTo(a, b.x2, b.y2),
      distanceTo(b, a.x1, a.y1),
      distanceTo(b, a.x2, a.y2)
    ) >= px
  )
}

const sideOf = ({ x1, y1, x2, y2 }: Segment, x: number, y: number): boolean =>
  (x2 - x1) * (y - y1) > (y2 - y1) * (x - x1)

/** Returns the distance from a point to the nearest point on the segment. */
export function distanceTo({ x1, y1, x2, y2 }: Segment, x: number, y: number): number {
  const length = (x2 - x1) ** 2 + (y2 - y1) ** 2
  const along = length === 0 ? 0 : Math.max(0, Math.min(1, ((x - x1) * (x2 - x1) + (y - y1) * (y2 - y1)) / length))
  return Math.hypot(x - x1 - along * (x2 - x1), y - y1 - along * (y2 - y1))
}
