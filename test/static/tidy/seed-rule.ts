// Finds tests that draw random values without a seed. Such a test fails by chance, and its failure cannot be repeated.
// It also finds properties that are not awaited, because such a test can end before its property has failed.

import type { Source } from './rules.js'
import type { Token } from './tokens.js'

const fastCheckRunners = ['assert', 'check', 'sample']

export function checkSeeds(sources: readonly Source[]): string[] {
  const problems: string[] = []
  for (const { path, tokens } of sources) {
    if (!path.startsWith('test/')) continue
    const code = tokens.filter(({ kind }) => kind !== 'comment')
    for (const [at, { kind, text, line }] of code.entries()) {
      if (kind !== 'word' || code[at - 1]?.text !== '.') continue
      const owner = code[at - 2]?.text
      if (owner === 'Math' && text === 'random')
        problems.push(`${path}:${line} uses Math.random, which has no seed: use seededRandom`)
      if (owner === 'fc' && text === 'configureGlobal')
        problems.push(
          `${path}:${line} configures fast-check for every file in the process: pass the options to each call`
        )
      if (owner !== 'fc' || !fastCheckRunners.includes(text)) continue
      if (!hasSeedOption(code.slice(at + 1)))
        problems.push(`${path}:${line} calls fc.${text} without a seed: pass { seed: 1 }`)
      if (code[at - 3]?.text !== 'await' && code[at - 4]?.text !== 'resolves')
        problems.push(`${path}:${line} does not wait for fc.${text}: await it`)
    }
  }
  return problems
}

/** Returns whether an argument is an object with the key `seed`. The tokens start at the call's opening parenthesis. */
function hasSeedOption(call: readonly Token[]): boolean {
  let open = ''
  for (const { kind, text } of call) {
    if (kind === 'word' && text === 'seed' && open === '({') return true
    if (kind !== 'punctuation') continue
    if ('([{'.includes(text)) open += text
    if (')]}'.includes(text)) open = open.slice(0, -1)
    if (open === '') break
  }
  return false
}
