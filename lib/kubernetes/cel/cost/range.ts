// Arithmetic on ranges, which hold the minimum and maximum of a cost or of the size of a string or list. As in
// upstream, values saturate at the largest uint64.

export interface Range {
  readonly min: number
  readonly max: number
}

export const unbounded = 2 ** 64
const saturate = (value: number): number => Math.min(value, unbounded)

export const exactly = (value: number): Range => ({ min: value, max: value })
export const unboundedRange: Range = { min: 0, max: unbounded }

export const add = (...ranges: readonly Range[]): Range =>
  ranges.reduce((sum, { min, max }) => ({ min: saturate(sum.min + min), max: saturate(sum.max + max) }), exactly(0))

export const multiply = (a: Range, b: Range): Range => ({ min: saturate(a.min * b.min), max: saturate(a.max * b.max) })

/** Multiplies both bounds by `factor` and rounds them up. */
export const scale = ({ min, max }: Range, factor: number): Range => ({
  min: saturate(Math.ceil(min * factor)),
  max: saturate(Math.ceil(max * factor))
})

export const union = (a: Range, b: Range): Range => ({ min: Math.min(a.min, b.min), max: Math.max(a.max, b.max) })
