// Formats a tree of effects for a terminal, so that it fits one screen, and says what it leaves out.

import { firstNames, formatCount } from '../../../runtime/std/index.js'
import type { CausedWait } from './caused-waits.js'
import type { Effect } from './effect-tree.js'
import { parseObjectName } from './names.js'
import { describeEmptyChain, type FormatOptions, formatTimeOfDay, screenLinesMax, timeWidth, wrap } from './text.js'

export interface EffectReport {
  /** The ID of the fault that the question is about, or else the object, machine or actor. */
  readonly fault?: string
  readonly object?: string
  /** What to know before reading the answer. */
  readonly note?: string
  /** The fault or the object's changes, each with what followed from it. */
  readonly origins: readonly Effect[]
  readonly waiting: readonly CausedWait[]
}

interface Layout {
  readonly width: number
  readonly shown: ReadonlySet<Effect>
  readonly hasReasons: boolean
}

const waitingLinesMax = 6
const otherFaultsMax = 2
const omittedKindsMax = 3
/** No more groups than this compete for the screen. */
const candidatesMax = 200
/** Deeper effects are not indented further, so that their text has room. */
const indentMax = 24
/** People ask about these kinds first. */
const mainKinds = new Set(['Pod', 'Node', 'Lease', 'store', 'Namespace', 'Deployment', 'StatefulSet', 'Job'])

export function formatEffects(report: EffectReport, { width = 80, isComplete }: FormatOptions = {}): string {
  const { note, origins, object = '' } = report
  const heading = note === undefined ? [] : wrap(note, width)
  if (origins.length === 0) return [...heading, ...wrap(describeEmptyChain({ object }), width)].join('\n')
  const waiting = formatWaits(report.waiting, width, isComplete === true ? Number.POSITIVE_INFINITY : waitingLinesMax)
  const isWithoutEffects = waiting.length === 0 && origins.every(({ effects }) => effects.length === 0)
  const ending = isWithoutEffects ? ['The record has no important change that followed from this.'] : waiting
  const room = isComplete === true ? Number.POSITIVE_INFINITY : screenLinesMax - heading.length - ending.length
  return [...heading, ...fitTree(origins, width, room), ...ending].join('\n')
}

const flatten = (effects: readonly Effect[]): Effect[] =>
  effects.flatMap(effect => [effect, ...flatten(effect.effects)])

/** Leaves out the reasons first, and then the groups that matter least. A group is never shown without its parent. */
function fitTree(origins: readonly Effect[], width: number, room: number): string[] {
  const all = flatten(origins)
  const format = (shown: ReadonlySet<Effect>, hasReasons: boolean): string[] => [
    ...origins.flatMap(origin => linesOf(origin, '', '', { width, shown, hasReasons })),
    ...describeOmitted(all, shown, width)
  ]
  const complete = format(new Set(all), true)
  if (complete.length <= room) return complete
  const brief = format(new Set(all), false)
  if (brief.length <= room) return brief
  const parents = new Map(all.flatMap(parent => parent.effects.map(child => [child, parent])))
  let shown = new Set(origins)
  for (const effect of rank(all).slice(0, candidatesMax)) {
    const larger = new Set(shown)
    for (let next: Effect | undefined = effect; next !== undefined; next = parents.get(next)) larger.add(next)
    if (format(larger, false).length <= room) shown = larger
  }
  return format(shown, false)
}

/** The writes to the main kinds come first, and among those the larger and the earlier groups. */
function rank(effects: readonly Effect[]): Effect[] {
  const isMain = ({ objects }: Effect): boolean => mainKinds.has(parseObjectName(objects[0] ?? '').kind)
  return effects.toSorted(
    (a, b) => Number(isMain(b)) - Number(isMain(a)) || b.objects.length - a.objects.length || a.timeMs - b.timeMs
  )
}

function linesOf(effect: Effect, branch: string, indent: string, layout: Layout): string[] {
  const children = effect.effects.filter(child => layout.shown.has(child))
  const continuation = indent + (children.length > 0 ? '│ ' : '  ')
  const lines = wrap(textOf(effect, layout.hasReasons, branch === ''), layout.width - timeWidth - continuation.length)
  const own = lines.map((line, index) =>
    index === 0
      ? formatTimeOfDay(effect.timeMs).padEnd(timeWidth) + branch + line
      : ' '.repeat(timeWidth) + continuation + line
  )
  const base = indent.slice(0, indentMax)
  const below = children.flatMap((child, index) =>
    index === children.length - 1
      ? linesOf(child, `${base}└ `, `${base}  `, layout)
      : linesOf(child, `${base}├ `, `${base}│ `, layout)
  )
  return [...own, ...below]
}

function textOf({ text, reason, fault, endedMs, otherFaults }: Effect, hasReasons: boolean, isOrigin: boolean): string {
  const parts = [hasReasons && reason !== undefined ? `${text.slice(0, -1)}, because ${reason}.` : text]
  if (fault !== undefined)
    parts.push(endedMs === undefined ? `(${fault})` : `(${fault}, until ${formatTimeOfDay(endedMs)})`)
  if (otherFaults !== undefined)
    parts.push(`(${isOrigin ? '' : 'also '}caused by ${firstNames(otherFaults, otherFaultsMax)})`)
  return parts.join(' ')
}

function describeOmitted(all: readonly Effect[], shown: ReadonlySet<Effect>, width: number): string[] {
  const omitted = all.filter(effect => !shown.has(effect))
  if (omitted.length === 0) return []
  const count = omitted.reduce((sum, effect) => sum + effect.count, 0)
  const kinds = [...new Set(omitted.map(({ objects }) => parseObjectName(objects[0] ?? '').kind))]
  return wrap(`\`--all\` shows ${formatCount(count, 'more change')}: ${firstNames(kinds, omittedKindsMax)}.`, width)
}

function formatWaits(waits: readonly CausedWait[], width: number, room: number): string[] {
  if (waits.length === 0) return []
  const lines: string[] = []
  let omitted = 0
  for (const { text, objects } of waits.toSorted((a, b) => b.objects.length - a.objects.length)) {
    const own = wrap(text, width - 4).map((line, index) => (index === 0 ? `  ${line}` : `    ${line}`))
    if (lines.length + own.length < room) lines.push(...own)
    else omitted += objects.length
  }
  const more = omitted === 0 ? '' : ` (\`--all\` shows ${formatCount(omitted, 'more object')})`
  return [`Still waiting because of this${more}:`, ...lines]
}
