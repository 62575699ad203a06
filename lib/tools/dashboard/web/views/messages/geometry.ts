// The message diagram's geometry, in CSS pixels, and its colours.

import type { Lane, MessageTopic, TimeSpan } from '../../../views/index.js'

export const headerPx = 22 // The height of the time axis above the lanes.
export const footerPx = 16 // The space below the lanes for the labels of actions.
const groupPx = 16 // The space for a machine's name above its lanes.
const lanePxMin = 20
const lanePxMax = 170
export const rightMarginPx = 10 // The margin to the right of the displayed time.

export interface Size {
  readonly width: number
  readonly height: number
}

export interface DiagramGeometry extends Size {
  readonly span: TimeSpan
  readonly lanes: readonly Lane[]
  /** The y position of each lane, from top to bottom. */
  readonly ys: readonly number[]
}

/** Returns the largest number of lanes that fit into the given height. */
export const lanesWithin = (height: number): number =>
  Math.max(4, Math.floor((height - headerPx - footerPx - groupPx) / lanePxMin))

export const heightOf = (lanes: readonly Lane[]): number =>
  headerPx + footerPx + countMachines(lanes) * groupPx + lanes.length * lanePxMin

const countMachines = (lanes: readonly Lane[]): number => lanes.filter((_, at) => isFirstOfMachine(lanes, at)).length

export const isFirstOfMachine = (lanes: readonly Lane[], at: number): boolean =>
  lanes[at]?.machine !== lanes[at - 1]?.machine

export function computeGeometry(size: Size, span: TimeSpan, lanes: readonly Lane[]): DiagramGeometry {
  // Leave half the minimum lane height above the first lane and below the last. The remaining space goes between the
  // lanes, where the arrows are.
  const availablePx =
    (size.height - headerPx - footerPx - lanePxMin - countMachines(lanes) * groupPx) / Math.max(1, lanes.length - 1)
  const lanePx = Math.min(lanePxMax, Math.max(lanePxMin, availablePx))
  let y = headerPx + lanePxMin / 2 - lanePx
  const ys = lanes.map((_, at) => {
    y += lanePx + (isFirstOfMachine(lanes, at) ? groupPx : 0)
    return y
  })
  return { ...size, span, lanes, ys }
}

export const xOf = ({ width, span }: DiagramGeometry, us: number): number =>
  ((us - span.fromUs) / (span.toUs - span.fromUs)) * (width - rightMarginPx)

export const usAt = ({ width, span }: DiagramGeometry, x: number): number =>
  span.fromUs + (x / (width - rightMarginPx)) * (span.toUs - span.fromUs)

// Colours -----------------------------------------------------------------------------------------------------

const colourNames = ['ink', 'soft', 'line', 'paper', 'lead', 'bad', 'vote', 'log', 'request', 'watch'] as const

export type Colours = Readonly<Record<(typeof colourNames)[number], string>>

export const topicColour: Readonly<Record<MessageTopic, keyof Colours>> = {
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
export function readColours(probe: HTMLElement): Colours {
  const style = getComputedStyle(probe)
  const colours: Record<string, string> = {}
  for (const name of colourNames) {
    probe.style.color = `var(--${name})`
    colours[name] = style.color
  }
  return colours as Colours
}
