// Arithmetic on ranges, which hold the minimum and maximum of a cost or of the size of a string or list. As in
// upstream, values saturate at the largest uint64.

export interface Range {
  readonly min: number
  readonly max: number
}

export const unbounded = 2 ** 64
const capped = (value: number): number => Math.min(value, unbounded)

export const exactly = (value: number): Range => ({ min: value, max: value })
export const anything: Range = { min: 0, max: unbounded }

export const add = (...ranges: readonly Range[]): Range =>
  ranges.reduce((sum, { min, max }) => ({ min: capped(sum.min + min), max: capped(sum.max + max) }), exactly(0))

export const multiply = (a: Range, b: Range): Range => ({ min: capped(a.min * b.min), max: capped(a.max * b.max) })

/** Multiplies both bounds by `factor` and rounds them up. */
export const scale = ({ min, max }: Range, factor: number): Range => ({
  min: capped(Math.ceil(min * factor)),
  max: capped(Math.ceil(max * factor))
})

export const union = (a: Range, b: Range): Range => ({ min: Math.min(a.min, b.min), max: Math.max(a.max, b.max) })
