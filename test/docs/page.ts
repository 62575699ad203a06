// Page: a lesson as blocks: what is typed, and what one then sees.
//
// A block of `sh` is either one `kabuki playground '#…'`, perhaps with a file of actors, or commands for a shell. A block of `text` is lines of what
// the block of `sh` before it shows, exactly and in their order; others may stand between them, and `…` is anything. `<!-- long -->` before a block
// leaves it to `npm run test:long`, and `<!-- fails -->` lets its commands fail.
// Where a figure of the prose is from that no block shows, a comment says: a constant, `<!-- 15 s: leaseDurationMs in lib/…/elector.ts -->`, or
// two moments of the blocks, `<!-- 5 ms: 10.593 s - 10.588 s -->`. `<!-- not measured: 404, a minute -->` names the others, and all times in words.
// `<!-- never: Deployment web is created -->` says what the last `sh` before it does not show.

import { duration } from '../../lib/dashboard/views/index.js'
import { token } from './sighting.js'

const fence = /^((?:<!-- (?:long|fails) -->\n)*)```(\w*)\n([\s\S]*?)^```$/gm
const source = /<!-- (.+?): (?:(\w+) in (\S+)|([\d.]+) s - ([\d.]+) s) -->/g
const never = /<!-- never: (.+?) -->/g
const link = /^kabuki playground (?:(\S+) )?'(#[^']*)'$/

export function readPage(text) {
  const blocks = []
  for (const { 0: whole, 1: marks, 2: language, 3: body, index } of text.matchAll(fence)) {
    const line = text.slice(0, index).split('\n').length
    const lines = body.trimEnd().split('\n')
    const [, file, hash] = link.exec(lines[0]) ?? []
    const [isLong, fails] = ['long', 'fails'].map(mark => marks.includes(mark))
    if (language === 'sh') blocks.push({ line, lines, isLong, fails, link: hash, file, at: index, shown: [], never: [] })
    else if (language === 'text' && blocks.length > 0) blocks.at(-1).shown.push({ line, lines, at: index, length: whole.length })
  }
  for (const { 1: line, index } of text.matchAll(never)) blocks.findLast(({ at }) => at < index)?.never.push(line)
  const sources = [...text.matchAll(source)].map(([, time, name, path, until, since]) => ({ time, name, path, until, since }))
  const others = [...text.matchAll(/<!-- not measured: (.+?) -->/g)].flatMap(([, names]) => names.split(', '))
  return { blocks, prose: proseOf(text), sources, others }
}

/** Without blocks, comments, where links lead and the numbers of lists. */
const proseOf = text => text.replace(fence, '').replace(/<!--[\s\S]*?-->|\]\([^)]*\)|^\d+\. /gm, '')

const number = String.raw`(?<![\w.-])\d+(?:\.\d+)?\b`
const amount = 'an?|one|two|three|four|five|six|seven|eight|nine|ten'
/** Not `a second member`. */
const timeInWords = String.raw`\b(?:${amount}) (?:(?:micro|milli)seconds?|seconds|second(?= later|[.,:;])|minutes?)\b`
const figure = new RegExp(`${token.source}|${number}|${timeInWords}`, 'gi')

/** Times, names and numbers that the prose has, and neither a block nor a source. Whole seconds are where a reader is sent. */
export function unfounded({ blocks, prose, sources, others }) {
  const founded = blocks.flatMap(({ lines, shown }) => [...lines, ...shown.flatMap(text => text.lines)]).join('\n')
  const known = new Set([...sources.map(({ time }) => time), ...others])
  const stands = name => new RegExp(`(?<![\\w.]|[a-z]-)${name.replaceAll('.', '\\.')}(?!\\w|\\.\\d)`).test(founded)
  return (prose.match(figure) ?? []).filter(name => !/\.000 s$/.test(name) && !known.has(name) && !stands(name))
}

/** What the source comes to, as a page writes it; undefined: it is not there. `read` gives the text of a file. */
export function figureOf({ name, path, until, since }, read) {
  if (name === undefined) return duration(Math.round((until - since) * 1e6))
  const value = new RegExp(`\\b${name}\\b\\W+(\\d[\\d_]*)`).exec(read(path))?.[1].replaceAll('_', '')
  const unitUs = name.endsWith('Seconds') ? 1e6 : /Ms([A-Z]|$)/.test(name) ? 1e3 : undefined
  return value === undefined || unitUs === undefined ? value : duration(value * unitUs)
}
