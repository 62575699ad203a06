// Draws the points of a series in one line of a terminal.

import type { SeriesUnit } from './metric-reader.js'

type Values = readonly (number | null)[]

const bars = '▁▂▃▄▅▆▇█'

/** Returns three significant digits, or a whole number. */
export function formatPoint(value: number, unit: SeriesUnit | undefined): string {
  const digitsOf = (number: number): string =>
    String(number >= 100 ? Math.round(number) : Number(number.toPrecision(3)))
  if (unit === 'seconds') return value < 1 ? `${digitsOf(value * 1000)}ms` : `${digitsOf(value)}s`
  return unit === 'perSecond' ? `${digitsOf(value)}/s` : digitsOf(value)
}

export const highestOf = (values: Values): number => Math.max(0, ...values.filter(value => value !== null))

export function describeRange(values: Values, unit: SeriesUnit | undefined): string {
  const known = values.filter(value => value !== null)
  if (known.length === 0) return 'no values'
  const lowest = formatPoint(Math.min(...known), unit)
  const highest = formatPoint(Math.max(...known), unit)
  return lowest === highest ? lowest : `${lowest} to ${highest}`
}

/** Each character has the mean of `stride` points. A gap is a space, 0 is the lowest bar, and `top` the highest. */
export function drawSparkline(values: Values, stride: number, top: number): string {
  const characters = Array.from({ length: Math.ceil(values.length / stride) }, (_, index) => {
    const known = values.slice(index * stride, (index + 1) * stride).filter(value => value !== null)
    if (known.length === 0) return ' '
    const mean = known.reduce((sum, value) => sum + value, 0) / known.length
    return bars.charAt(top === 0 ? 0 : Math.round((mean / top) * (bars.length - 1)))
  })
  return characters.join('').trimEnd()
}
