// Holds the values of a series in one run. A long run keeps fewer of them: each is then the mean of several seconds.

export interface Points {
  /** The value at the index i is that of the time up to i * everyMs, from the first step. */
  readonly everyMs: number
  /** A value is null if nothing could be read then. */
  readonly values: readonly (number | null)[]
}

export const sampleEveryMs = 1_000
/** These are the points of ten minutes. */
export const pointsMax = 601

export const roundPoint = (value: number): number => (Number.isInteger(value) ? value : Number(value.toPrecision(5)))

export class PointRecorder {
  #everyMs: number
  #bins: { sum: number; count: number }[] = []

  /** `everyMs` is the least time between two points. */
  constructor(everyMs = sampleEveryMs) {
    this.#everyMs = everyMs
  }

  get points(): Points {
    const values = this.#bins.map(({ sum, count }) => (count === 0 ? null : roundPoint(sum / count)))
    return { everyMs: this.#everyMs, values }
  }

  add(atMs: number, value: number | null): void {
    while (Math.ceil(atMs / this.#everyMs) >= pointsMax) this.#halve()
    this.#addTo(Math.ceil(atMs / this.#everyMs), value ?? 0, value === null ? 0 : 1)
  }

  #addTo(index: number, sum: number, count: number): void {
    while (this.#bins.length <= index) this.#bins.push({ sum: 0, count: 0 })
    const bin = this.#bins[index] as { sum: number; count: number }
    bin.sum += sum
    bin.count += count
  }

  #halve(): void {
    const bins = this.#bins
    this.#bins = []
    this.#everyMs *= 2
    for (const [index, { sum, count }] of bins.entries()) this.#addTo(Math.ceil(index / 2), sum, count)
  }
}

/** `everyMs` must be that of these points or of a longer run. */
export function resample(points: Points, everyMs: number): Points {
  if (points.everyMs === everyMs) return points
  const recorder = new PointRecorder(everyMs)
  for (const [index, value] of points.values.entries()) recorder.add(index * points.everyMs, value)
  return recorder.points
}
