// The message diagram's geometry, in CSS pixels, and its colours.

import type { Lane, Span, Topic } from '../../../views/index.js'

export const headPx = 22 // The height of the time axis above the lanes.
export const footPx = 16 // The space below the lanes for the labels of actions.
const groupPx = 16 // The space for a machine's name above its lanes.
const lanePxMin = 20
const lanePxMax = 170
export const endPx = 10 // The margin to the right of the displayed time.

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

/** Returns the largest number of lanes that fit into the given height. */
export const lanesWithin = (height: number): number => Math.max(4, Math.floor((height - headPx - footPx - groupPx) / lanePxMin))

export const heightOf = (lanes: readonly Lane[]): number => headPx + footPx + machinesOf(lanes) * groupPx + lanes.length * lanePxMin

const machinesOf = (lanes: readonly Lane[]): number => lanes.filter((_, at) => isFirstOfMachine(lanes, at)).length

export const isFirstOfMachine = (lanes: readonly Lane[], at: number): boolean => lanes[at]?.machine !== lanes[at - 1]?.machine

export function groundOf(size: Size, span: Span, lanes: readonly Lane[]): Ground {
  // Leave half the minimum lane height above the first lane and below the last. The remaining space goes between the
  // lanes, where the arrows are.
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

/**
 * Reads the current colours from the style sheet. A canvas supports neither CSS variables nor `light-dark()`, so they
 * are resolved on a probe element.
 */
export function coloursNow(probe: HTMLElement): Colours {
  const style = getComputedStyle(probe)
  const colours: Record<string, string> = {}
  for (const name of names) {
    probe.style.color = `var(--${name})`
    colours[name] = style.color
  }
  return colours as Colours
}
