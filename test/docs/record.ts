// Record: a page as runs are now. Its blocks say what was seen; what they say otherwise than before is carried into the prose around them, and
// times that the prose reckons from two moments are reckoned anew. Commands and links stay as they are.

import { figureOf, readPage } from './page.js'
import { hashToken, token } from './sighting.js'

/** `renewals`: of each block that was played its place, and its lines as `sight` found them. */
export function recorded(text, renewals) {
  const { sources, others } = readPage(text)
  const constants = new Set([...others, ...sources.flatMap(({ name, time }) => (name === undefined ? [] : [time]))])
  const changes = renewals.map(({ block, found }) => ({
    at: block.at,
    names: new Map(found.flatMap(line => line.tokens.map((old, at) => [old, line.found[at]])).reverse())
  }))
  const carry = (old, position) => {
    const near = changes.filter(({ names }) => names.has(old)).sort((a, b) => Math.abs(a.at - position) - Math.abs(b.at - position))
    return constants.has(old) ? old : (near[0]?.names.get(old) ?? old)
  }
  const carried = (from, until) =>
    text.slice(from, until).replace(/```(\w*)\n[\s\S]*?```|[^`]+|`/g, (part, language, index) => {
      const wanted = language === undefined ? token : language === 'text' ? hashToken : undefined
      return wanted === undefined ? part : part.replace(wanted, (old, at) => carry(old, from + index + at))
    })
  let [done, at] = ['', 0]
  for (const { block, found } of renewals) {
    done += `${carried(at, block.at)}\`\`\`text\n${found.map(line => line.text).join('\n')}\n\`\`\``
    at = block.at + block.length
  }
  return reckoned(done + carried(at))
}

const reckoning = /<!-- (.+?): ([\d.]+) s - ([\d.]+) s -->/g

/** Each such time stands in the paragraph before its comment. */
function reckoned(text) {
  for (const { 0: comment, 1: time, 2: until, 3: since, index } of [...text.matchAll(reckoning)].reverse()) {
    const now = figureOf({ until, since })
    const from = Math.max(0, text.lastIndexOf('\n\n', index))
    const paragraph = text.slice(from, index).replaceAll(time, now)
    text = text.slice(0, from) + paragraph + comment.replace(time, now) + text.slice(index + comment.length)
  }
  return text
}
