// Finds a page's quoted lines in the output of a run. Any change to an actor's messages shifts times, revisions and
// random names, so these may differ, but a generated name must map to the same name in all lines. Everything else must
// match, apart from spacing and text that the page elides with `…`.
//
// If several lines match, an identical line is preferred, and then the line whose delay after the previous line is
// closest to the page's.

const randomCharacter = '[bcdfghjklmnpqrstvwxz2456789]' // Kubernetes uses these characters in generated names.
const time = String.raw`\d+(?:\.\d+)? (?:µs|ms|s|min)\b(?: \d+ s\b)?`
const stamp = String.raw`\d{4}-\d\d-\d\dT[\d:.]+Z`
const machine = String.raw`\b(?:control|worker)-\d\b`
const generated = String.raw`\b[a-z]+(?:-${randomCharacter}{8,10})?-${randomCharacter}{5,10}\b`
const hash = String.raw`\b(?=\w*\d)[0-9a-f]{16}\b`
const count = String.raw`(?<!status |[\w.])\d{2,}\b`

/** The kinds of token that vary between runs, in the order in which they are matched. */
const kinds = { time, stamp, machine, generated, hash, count }
const nameKinds = ['machine', 'generated', 'hash']
const anyOf = sources => new RegExp(sources.join('|'), 'g')

/** Matches every variable token in a text. */
export const variableToken = anyOf(Object.values(kinds))
export const hashToken = anyOf([hash])

/** Converts text to a pattern in which any run of spaces matches, because column widths vary. */
const toPattern = text =>
  text
    .replace(/[.*+?^${}()|[\]\\]/g, '\\$&')
    .replaceAll('…', '.*')
    .replace(/ +/g, ' +')

function compileLine(expected, free) {
  const tokens = expected.match(free) ?? []
  const parts = expected.split(free)
  const kindOf = text => Object.keys(kinds).find(kind => new RegExp(`^(?:${kinds[kind]})$`).test(text))
  const pattern = parts
    .map((part, at) => toPattern(part) + (at < tokens.length ? `(${kinds[kindOf(tokens[at])]})` : ''))
    .join('')
  const isOf = kinds => tokens.map(text => kinds.includes(kindOf(text)))
  return {
    parts,
    tokens,
    names: isOf(nameKinds),
    anyones: isOf(['generated', 'hash']),
    pattern: new RegExp(`^${pattern}$`)
  }
}

const secondsOf = line => Number(/^[\d.]+(?= s )/.exec(line)?.[0] ?? 0)
const triesMax = 20_000

/**
 * Matches the expected lines against the output, in order. Returns the matches as `found`, or the first unmatched line
 * as `missing`.
 *
 * `known` names the machines that are the same in every run, such as those in a link. If that gives no match, machines
 * may have swapped roles, so any machine name is accepted. `before` holds earlier matches from the same run, whose
 * generated names must stay consistent.
 */
export function matchOutput(expected, lines, { free = variableToken, known = '', before = [] } = {}) {
  const shapes = expected.map(text => compileLine(text, free))
  const candidates = shapes.map(({ pattern }) =>
    lines.flatMap((line, at) => {
      const found = pattern.exec(line)?.slice(1)
      return found === undefined ? [] : [{ at, line, found, seconds: secondsOf(line) }]
    })
  )
  const renamed = before.flatMap(({ tokens, found, anyones }) =>
    tokens.flatMap((name, at) => (anyones[at] ? [[name, found[at]]] : []))
  )
  const fixed = new Map([...renamed, ...(known.match(new RegExp(machine, 'g')) ?? []).map(name => [name, name])])
  const strict = search(expected, { shapes, candidates }, fixed)
  if (strict.found !== undefined) return strict
  return search(
    expected,
    { shapes: shapes.map(shape => ({ ...shape, names: shape.anyones })), candidates },
    new Map(renamed)
  )
}

function search(expected, { shapes, candidates }, fixed) {
  let [tries, furthest] = [0, 0]
  const matchFrom = (index, after, names, shift) => {
    furthest = Math.max(furthest, index)
    const text = expected[index]
    if (text === undefined) return []
    const distance = ({ line, seconds }) => (line === text ? -1 : Math.abs(seconds - secondsOf(text) - shift))
    const next = candidates[index]
      .filter(({ at }) => at > after)
      .sort((a, b) => distance(a) - distance(b) || a.at - b.at)
    for (const candidate of next) {
      if (++tries > triesMax) return undefined
      const renamed = withNames(names, shapes[index], candidate.found)
      const rest = renamed && matchFrom(index + 1, candidate.at, renamed, candidate.seconds - secondsOf(text))
      if (rest !== undefined)
        return [{ ...shapes[index], ...candidate, text: updateLine(text, shapes[index], candidate) }, ...rest]
    }
    return undefined
  }
  const found = matchFrom(0, -1, fixed, 0)
  return found === undefined ? { missing: expected[furthest] } : { found }
}

/**
 * Extends the mapping from the page's names to this run's names. Returns undefined if it would no longer be one-to-one.
 */
function withNames(names, { tokens, names: isName }, found) {
  const renamed = new Map(names)
  for (const [at, name] of tokens.entries()) {
    if (!isName[at]) continue
    const known = renamed.get(name)
    if (known === undefined ? [...renamed.values()].includes(found[at]) : known !== found[at]) return undefined
    renamed.set(name, found[at])
  }
  return renamed
}

/** Returns the page's line with this run's values. Parts that the page elides with `…` stay elided. */
const updateLine = (expected, { parts, tokens }, { line, found }) =>
  expected.includes('…')
    ? parts.map((part, at) => part + (found[at] ?? '')).join('')
    : tokens.length === 0
      ? expected
      : line
