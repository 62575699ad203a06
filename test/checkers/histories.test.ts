// Checks known good and bad histories. Each file's header says what it models and which verdict is expected.

import { readdirSync, readFileSync } from 'node:fs'
import t from 'tap'
import {
  apiGuarantees,
  checkHistory,
  type Decoded,
  decodeHistory,
  encodeApiHistory,
  encodeAuthHistory,
  encodeHistory,
  encodeLeaseHistory,
  encodeRegisterHistory,
  guarantees,
  shrinkAuth,
  shrinkHistory,
  shrinkLeases,
  shrinkRegisters,
  storeQuestion,
  violationPage
} from '../../lib/checkers/index.js'

// The path points into the source tree, because the build does not copy data files.
const folder = new URL('../../../test/checkers/histories/', import.meta.url)

function decoded(lines: Iterable<string>): Decoded {
  const history = decodeHistory(lines)
  if (typeof history === 'string') throw new Error(history)
  return history
}

function linesOf({ kind, history, header }: Decoded): string[] {
  if (kind === 'api') return [...encodeApiHistory(history, header)]
  if (kind === 'lease') return [...encodeLeaseHistory(history, header)]
  if (kind === 'auth') return [...encodeAuthHistory(history, header)]
  return [...(kind === 'store' ? encodeHistory(history, header) : encodeRegisterHistory(history, header))]
}

function smallestOf(known: Exclude<Decoded, { kind: 'api' }>, first: { guarantee: string; excerpt: string }): Decoded {
  if (known.kind === 'lease') return { ...known, history: shrinkLeases(known.history, first) }
  if (known.kind === 'auth') return { ...known, history: shrinkAuth(known.history, first) }
  if (known.kind === 'register') return { ...known, history: shrinkRegisters(known.history) }
  return { ...known, history: shrinkHistory(storeQuestion(known.history, known.header), first) }
}

for (const name of readdirSync(folder).sort()) {
  t.test(name, async t => {
    const known = decoded(readFileSync(new URL(name, folder), 'utf8').split('\n'))
    const { expect } = known.header
    const copy = decoded(linesOf(known))
    t.strictSame(copy.history, known.history, 'the history round-trips through its encoding')
    // Reaching the search limit takes half a minute. `command.test.ts` covers that case when it checks the exit code.
    if (expect?.verdict === 'unknown') return
    const { verdict, violations, unknown } = checkHistory(known)
    t.equal(verdict, expect?.verdict)
    const guarantee =
      expect?.guarantee === undefined
        ? undefined
        : { ...guarantees, ...(known.kind === 'api' ? apiGuarantees : {}) }[expect.guarantee as keyof typeof guarantees]
    t.equal(violations[0]?.guarantee, guarantee)
    t.strictSame(checkHistory(copy), { verdict, violations, unknown })
    const [first] = violations
    if (first === undefined) return
    t.match(
      violationPage({ title: name, violations, history: known.history }),
      / marked/,
      'the HTML report highlights the offending operations'
    )
    if (known.kind === 'api') return
    const smallest = smallestOf(known, first)
    const again = checkHistory(decoded(linesOf(smallest)))
    t.ok(
      again.violations.some(violation => violation.guarantee === guarantee),
      'the minimized history violates the same guarantee'
    )
    t.ok(smallest.history.operations.length <= known.history.operations.length)
  })
}

t.test('the sample histories cover every verdict and the watch, lease, auth and API guarantees', async t => {
  const all = readdirSync(folder).map(name => decoded(readFileSync(new URL(name, folder), 'utf8').split('\n')))
  const heads = all.map(({ header }) => header)
  t.ok(heads.length >= 20)
  t.strictSame([...new Set(heads.map(({ expect }) => expect?.verdict))].sort(), ['passed', 'unknown', 'violated'])
  const of = (kind: string): Set<string | undefined> =>
    new Set(all.filter(one => one.kind === kind).map(({ header }) => header.expect?.guarantee))
  t.strictSame(
    Object.keys(guarantees).filter(name => name.startsWith('watch') && name !== 'watchTrue' && !of('store').has(name)),
    [],
    'each watch guarantee has a violating history'
  )
  t.strictSame(
    Object.keys(guarantees).filter(name => name.startsWith('lease') && !of('lease').has(name)),
    [],
    'each lease guarantee has a violating history'
  )
  t.strictSame(
    Object.keys(guarantees).filter(name => name.startsWith('auth') && name !== 'authTokenEverywhere' && !of('auth').has(name)),
    [],
    'each auth guarantee has a violating history'
  )
  t.strictSame(
    Object.keys(apiGuarantees).filter(name => !of('api').has(name)),
    [],
    'each API guarantee has a violating history'
  )
})

t.test('the examples in docs/reference/checking.md pass', async t => {
  const page = readFileSync(new URL('../../../docs/reference/checking.md', import.meta.url), 'utf8')
  const blocks = [...page.matchAll(/```\n(\{.*?)```/gs)].map(([, block = '']) => block)
  // The store example is split into separate blocks for its header, operations and watches, which are joined here.
  const whole = blocks.filter(block => block.startsWith('{"format"') && block.trim().includes('\n'))
  const parts = blocks.filter(block => !whole.includes(block))
  t.equal(whole.length, 4)
  for (const text of [parts.join(''), ...whole]) t.equal(checkHistory(decoded(text.split('\n'))).verdict, 'passed', text.slice(0, 80))
})
