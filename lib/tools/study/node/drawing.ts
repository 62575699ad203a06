// Draws with Observable Plot, as SVG that needs no script. A plot is as wide as a phone, so that its text keeps its
// size there.

import * as Plot from '@observablehq/plot'
import { parseHTML } from 'linkedom'
import { truncateToWidth } from '../../../runtime/std/index.js'

/** These are Okabe and Ito's colours, which colour-blind readers can tell apart. */
export const colors = [
  '#0072b2',
  '#d55e00',
  '#009e73',
  '#cc79a7',
  '#e69f00',
  '#56b4e9',
  'currentColor',
  '#999999'
] as const
/** This many characters fit along an axis. */
export const labelLengthMax = 44

const size = { width: 344, height: 250, marginTop: 28, marginBottom: 40, marginLeft: 48, marginRight: 18 }

export function draw(options: Plot.PlotOptions): string {
  const { document } = parseHTML('<!doctype html><html><body></body></html>')
  const svg = Plot.plot({ ...size, document, style: { fontSize: '12px' }, ...options })
  svg.setAttribute('xmlns', 'http://www.w3.org/2000/svg')
  return svg.outerHTML
}

/** The left margin has room for four digits, so larger numbers are shortened, as in `20k`. */
export const ticksUpTo = (top: number): Plot.ScaleOptions => (top >= 10_000 ? { tickFormat: '~s' } : {})

export const shorten = (label: string): string => truncateToWidth(label, labelLengthMax)

export const centered = (label: string) =>
  ({ label: shorten(label), labelAnchor: 'center', labelArrow: 'none' }) as const
