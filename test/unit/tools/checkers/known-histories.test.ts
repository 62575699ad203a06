// Checks known good and bad histories. Each file's header says what it models and which verdict is expected.

import { readdirSync, readFileSync } from 'node:fs'
import t from 'tap'
import {
  apiGuarantees,
  buildStoreCheckInput,
  checkHistory,
  type DecodedHistory,
  decodeHistory,
  encodeApiHistory,
  encodeAuthHistory,
  encodeHistory,
  encodeLeaseHistory,
  encodeRegisterHistory,
  guarantees,
  renderViolationReport,
  shrinkAuth,
  shrinkHistory,
  shrinkLeases,
  shrinkRegisters
} from '../../../../lib/tools/checkers/index.js'

// The path points into the source tree, because the build does not copy data files.
const folder = new URL('../../../../../test/unit/tools/checkers/histories/', import.meta.url)

function decodeOrThrow(lines: Iterable<string>): DecodedHistory {
  const history = decodeHistory(lines)
  if (typeof history === 'string') throw new Error(history)
  return history
}

function linesOf({ kind, history, header }: DecodedHistory): string[] {
  if (kind === 'api') return [...encodeApiHistory(history, header)]
  if (kind === 'lease') return [...encodeLeaseHistory(history, header)]
  if (kind === 'auth') return [...encodeAuthHistory(history, header)]
  return [...(kind === 'store' ? encodeHistory(history, header) : encodeRegisterHistory(history, header))]
}

function shrink(
  fixture: Exclude<DecodedHistory, { kind: 'api' }>,
  first: { guarantee: string; excerpt: string }
): DecodedHistory {
  if (fixture.kind === 'lease') return { ...fixture, history: shrinkLeases(fixture.history, first) }
  if (fixture.kind === 'auth') return { ...fixture, history: shrinkAuth(fixture.history, first) }
  if (fixture.kind === 'register') return { ...fixture, history: shrinkRegisters(fixture.history) }
  return { ...fixture, history: shrinkHistory(buildStoreCheckInput(fixture.history, fixture.header), first) }
}

for (const name of readdirSync(folder).sort()) {
  t.test(name, async t => {
    const fixture = decodeOrThrow(readFileSync(new URL(name, folder), 'utf8').split('\n'))
    const { expect } = fixture.header
    const copy = decodeOrThrow(linesOf(fixture))
    t.strictSame(copy.history, fixture.history, 'the history round-trips through its encoding')
    // Reaching the search limit takes half a minute. `check-command.slow.test.ts` covers that case when it checks
    // the exit code.
    if (expect?.verdict === 'unknown') return
    const { verdict, violations, unknown } = checkHistory(fixture)
    t.equal(verdict, expect?.verdict)
    const guarantee =
      expect?.guarantee === undefined
        ? undefined
        : { ...guarantees, ...(fixture.kind === 'api' ? apiGuarantees : {}) }[
            expect.guarantee as keyof typeof guarantees
          ]
    t.equal(violations[0]?.guarantee, guarantee)
    t.strictSame(checkHistory(copy), { verdict, violations, unknown })
    const [first] = violations
    if (first === undefined) return
    t.match(
      renderViolationReport({ title: name, violations, history: fixture.history }),
      / marked/,
      'the HTML report highlights the offending operations'
    )
    if (fixture.kind === 'api') return
    const smallest = shrink(fixture, first)
    const recheck = checkHistory(decodeOrThrow(linesOf(smallest)))
    t.ok(
      recheck.violations.some(violation => violation.guarantee === guarantee),
      'the minimized history violates the same guarantee'
    )
    t.ok(smallest.history.operations.length <= fixture.history.operations.length)
  })
}

t.test('the sample histories cover every verdict and the watch, lease, auth and API guarantees', async t => {
  const all = readdirSync(folder).map(name => decodeOrThrow(readFileSync(new URL(name, folder), 'utf8').split('\n')))
  const headers = all.map(({ header }) => header)
  t.ok(headers.length >= 20)
  t.strictSame([...new Set(headers.map(({ expect }) => expect?.verdict))].sort(), ['passed', 'unknown', 'violated'])
  const guaranteesCoveredFor = (kind: string): Set<string | undefined> =>
    new Set(all.filter(entry => entry.kind === kind).map(({ header }) => header.expect?.guarantee))
  t.strictSame(
    Object.keys(guarantees).filter(
      name => name.startsWith('watch') && name !== 'watchTrue' && !guaranteesCoveredFor('store').has(name)
    ),
    [],
    'each watch guarantee except watchTrue has a violating history'
  )
  t.strictSame(
    Object.keys(guarantees).filter(name => name.startsWith('lease') && !guaranteesCoveredFor('lease').has(name)),
    [],
    'each lease guarantee has a violating history'
  )
  t.strictSame(
    Object.keys(guarantees).filter(
      name => name.startsWith('auth') && name !== 'authTokenEverywhere' && !guaranteesCoveredFor('auth').has(name)
    ),
    [],
    'each auth guarantee except authTokenEverywhere has a violating history'
  )
  t.strictSame(
    Object.keys(apiGuarantees).filter(name => !guaranteesCoveredFor('api').has(name)),
    [],
    'each API guarantee has a violating history'
  )
})

t.test('the examples in docs/reference/checking.md pass', async t => {
  const page = readFileSync(new URL('../../../../../docs/reference/checking.md', import.meta.url), 'utf8')
  const blocks = [...page.matchAll(/```\n(\{.*?)```/gs)].map(([, block = '']) => block)
  // The store example is split into separate blocks for its header, operations and watches, which are joined here.
  const completeExamples = blocks.filter(block => block.startsWith('{"format"') && block.trim().includes('\n'))
  const fragments = blocks.filter(block => !completeExamples.includes(block))
  t.equal(completeExamples.length, 4)
  for (const text of [fragments.join(''), ...completeExamples])
    t.equal(checkHistory(decodeOrThrow(text.split('\n'))).verdict, 'passed', text.slice(0, 80))
})
