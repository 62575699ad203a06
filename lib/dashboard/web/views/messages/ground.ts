// The message diagram's geometry, in CSS pixels, and its colours.

import type { Lane, Span, Topic } from '../../../views/index.js'

export const headPx = 22 // The time, above the lines.
export const footPx = 16 // For what was done.
const groupPx = 16 // Above each machine, for its name.
const lanePxMin = 20
const lanePxMax = 170
export const endPx = 10 // Behind the moment looked at.

export interface Size {
  readonly width: number
  readonly height: number
}

export interface Ground extends Size {
  readonly span: Span
  readonly lanes: readonly Lane[]
  /** The y position of each lane, from top to bottom. */
  readonly ys: readonly number[]
}

/** How many lines that height has room for, at most. */
export const lanesWithin = (height: number): number => Math.max(4, Math.floor((height - headPx - footPx - groupPx) / lanePxMin))

export const heightOf = (lanes: readonly Lane[]): number => headPx + footPx + machinesOf(lanes) * groupPx + lanes.length * lanePxMin

const machinesOf = (lanes: readonly Lane[]): number => lanes.filter((_, at) => isFirstOfMachine(lanes, at)).length

export const isFirstOfMachine = (lanes: readonly Lane[], at: number): boolean => lanes[at]?.machine !== lanes[at - 1]?.machine

export function groundOf(size: Size, span: Span, lanes: readonly Lane[]): Ground {
  // Half a line's least room above the first and below the last; all the rest is between them, where the arrows are.
  const room = (size.height - headPx - footPx - lanePxMin - machinesOf(lanes) * groupPx) / Math.max(1, lanes.length - 1)
  const lanePx = Math.min(lanePxMax, Math.max(lanePxMin, room))
  let y = headPx + lanePxMin / 2 - lanePx
  const ys = lanes.map((_, at) => {
    y += lanePx + (isFirstOfMachine(lanes, at) ? groupPx : 0)
    return y
  })
  return { ...size, span, lanes, ys }
}

export const xOf = ({ width, span }: Ground, us: number): number => ((us - span.fromUs) / (span.toUs - span.fromUs)) * (width - endPx)

export const usAt = ({ width, span }: Ground, x: number): number => span.fromUs + (x / (width - endPx)) * (span.toUs - span.fromUs)

// Colours -----------------------------------------------------------------------------------------------------

const names = ['ink', 'soft', 'line', 'paper', 'lead', 'bad', 'vote', 'log', 'request', 'watch'] as const

export type Colours = Readonly<Record<(typeof names)[number], string>>

export const topicColour: Readonly<Record<Topic, keyof Colours>> = {
  vote: 'vote',
  log: 'log',
  request: 'request',
  watch: 'watch',
  loss: 'bad'
}

/** As the style sheet has them now. A canvas knows neither variables nor `light-dark`: an element is asked. */
export function coloursNow(probe: HTMLElement): Colours {
  const style = getComputedStyle(probe)
  const colours: Record<string, string> = {}
  for (const name of names) {
    probe.style.color = `var(--${name})`
    colours[name] = style.color
  }
  return colours as Colours
}
