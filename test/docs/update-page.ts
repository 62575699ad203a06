// Updates a page to match the current runs. It rewrites the output blocks, copies changed values into the nearby prose,
// and recomputes durations between two timestamps. Commands and links are not changed.

import { hashToken, variableToken } from './match-output.js'
import { evaluateSource, parsePage } from './parse-page.js'

/**
 * Returns the updated page. `updates` holds each output block's position, and the lines that `matchOutput` matched for
 * it.
 */
export function updatePage(text, updates) {
  const { sources, others } = parsePage(text)
  const constants = new Set([...others, ...sources.flatMap(({ name, time }) => (name === undefined ? [] : [time]))])
  const changes = updates.map(({ block, found }) => ({
    at: block.at,
    names: new Map(found.flatMap(line => line.tokens.map((old, at) => [old, line.found[at]])).reverse())
  }))
  const newValueOf = (old, position) => {
    const near = changes
      .filter(({ names }) => names.has(old))
      .sort((a, b) => Math.abs(a.at - position) - Math.abs(b.at - position))
    return constants.has(old) ? old : (near[0]?.names.get(old) ?? old)
  }
  const updateRange = (from, until) =>
    text.slice(from, until).replace(/```(\w*)\n[\s\S]*?```|[^`]+|`/g, (part, language, index) => {
      const pattern = language === undefined ? variableToken : language === 'text' ? hashToken : undefined
      return pattern === undefined ? part : part.replace(pattern, (old, at) => newValueOf(old, from + index + at))
    })
  let [done, at] = ['', 0]
  for (const { block, found } of updates) {
    done += `${updateRange(at, block.at)}\`\`\`text\n${found.map(line => line.text).join('\n')}\n\`\`\``
    at = block.at + block.length
  }
  return recomputeDurations(done + updateRange(at))
}

const differenceComment = /<!-- (.+?): ([\d.]+) s - ([\d.]+) s -->/g

/** Recomputes each duration that has a source comment. The duration appears in the paragraph before that comment. */
function recomputeDurations(text) {
  const findComments = () => [...text.matchAll(differenceComment)]
  for (const at of findComments().keys()) {
    // An earlier update may have moved the comment.
    const { 0: comment, 1: time, 2: until, 3: since, index } = findComments()[at]
    const now = evaluateSource({ until, since })
    const from = Math.max(0, text.lastIndexOf('\n\n', index))
    const paragraph = text.slice(from, index).replaceAll(time, now)
    text = text.slice(0, from) + paragraph + comment.replace(time, now) + text.slice(index + comment.length)
  }
  return text
}
