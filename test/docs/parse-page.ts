// Parses a lesson or guide into command blocks and their expected output.
//
// An `sh` block holds either shell commands or one `npx --no-install kabuki playground '#…'` link, optionally with a
// file of actors. A `text` block lists lines that the preceding `sh` block must print, in order. Other lines may come
// in between, and `…` matches anything.
//
// HTML comments add annotations:
// - `<!-- fails -->` before a block allows its commands to fail.
// - `<!-- 15 s: leaseDurationMs in lib/…/leader-elector.ts -->` says that a number in the prose comes from a constant.
// - `<!-- 5 ms: 10.593 s - 10.588 s -->` says that it is the difference between two timestamps in the output.
// - `<!-- not measured: 404, a minute -->` lists all other numbers, and all durations that are written in words.
// - `<!-- never: Deployment web is created -->` names a line that the preceding `sh` block must not print.

import { formatDurationUs } from '../../lib/observability/history/story/index.js'
import { variableToken } from './match-output.js'

const fence = /^((?:<!-- fails -->\n)*)```(\w*)\n([\s\S]*?)^```$/gm
const source = /<!-- (.+?): (?:(\w+) in (\S+)|([\d.]+) s - ([\d.]+) s) -->/g
const never = /<!-- never: (.+?) -->/g
const link = /^npx --no-install kabuki playground (?:(\S+) )?'(#[^']*)'$/

export function parsePage(text) {
  const blocks = []
  for (const { 0: whole, 1: marks, 2: language, 3: body, index } of text.matchAll(fence)) {
    const line = text.slice(0, index).split('\n').length
    const lines = body.trimEnd().split('\n')
    const [, file, hash] = link.exec(lines[0]) ?? []
    const fails = marks !== ''
    if (language === 'sh') blocks.push({ line, lines, fails, link: hash, file, at: index, shown: [], never: [] })
    else if (language === 'text' && blocks.length > 0)
      blocks.at(-1).shown.push({ line, lines, at: index, length: whole.length })
  }
  for (const { 1: line, index } of text.matchAll(never)) blocks.findLast(({ at }) => at < index)?.never.push(line)
  const sources = [...text.matchAll(source)].map(([, time, name, path, until, since]) => ({
    time,
    name,
    path,
    until,
    since
  }))
  const others = [...text.matchAll(/<!-- not measured: (.+?) -->/g)].flatMap(([, names]) => names.split(', '))
  return { blocks, prose: proseOf(text), sources, others }
}

/** Removes code blocks, comments, link targets and list numbers. */
const proseOf = text => text.replace(fence, '').replace(/<!--[\s\S]*?-->|\]\([^)]*\)|^\d+\. /gm, '')

const number = String.raw`(?<![\w.-])\d+(?:\.\d+)?\b`
const amount = 'an?|one|two|three|four|five|six|seven|eight|nine|ten'
/** Matches a duration in words, but not a phrase such as "a second member". */
const timeInWords = String.raw`\b(?:${amount}) (?:(?:micro|milli)seconds?|seconds|second(?= later|[.,:;])|minutes?)\b`
const figure = new RegExp(`${variableToken.source}|${number}|${timeInWords}`, 'gi')

/**
 * Returns the times, names and numbers in the prose that appear in no block, source comment or `not measured` comment.
 * Timestamps such as `3.000 s` are exempt, because they only tell the reader where to look.
 */
export function findUnsourcedValues({ blocks, prose, sources, others }) {
  const blockText = blocks.flatMap(({ lines, shown }) => [...lines, ...shown.flatMap(text => text.lines)]).join('\n')
  const known = new Set([...sources.map(({ time }) => time), ...others])
  const appearsInBlocks = name =>
    new RegExp(`(?<![\\w.]|[a-z]-)${name.replaceAll('.', '\\.')}(?!\\w|\\.\\d)`).test(blockText)
  return (prose.match(figure) ?? []).filter(
    name => !/\.000 s$/.test(name) && !known.has(name) && !appearsInBlocks(name)
  )
}

/**
 * Returns the value of a source comment as a page would write it, or undefined if its constant is missing. `read`
 * returns a file's text.
 */
export function evaluateSource({ name, path, until, since }, read) {
  if (name === undefined) return formatDurationUs(Math.round((until - since) * 1e6))
  const value = new RegExp(`\\b${name}\\b\\W+(\\d[\\d_]*)`).exec(read(path))?.[1].replaceAll('_', '')
  const unitUs = name.endsWith('Seconds') ? 1e6 : /Ms([A-Z]|$)/.test(name) ? 1e3 : undefined
  return value === undefined || unitUs === undefined ? value : formatDurationUs(value * unitUs)
}
