// Tests how a cell of the matrix is judged.

import t from 'tap'
import { compareCell, isAffected } from './cells.js'

const endS = 150
const cases = [
  ['a time within 3 s', [{ a: 4 }, { a: 5 }], { a: 8 }, 'matches'],
  ['a time that is 4 s late', [{ a: 4 }, { a: 5 }], { a: 9 }, 'differs'],
  ['a time within a quarter', [{ a: 40 }, { a: 60 }], { a: 75 }, 'matches'],
  ['a grace period of 30 s instead of 50 s', [{ a: 48 }, { a: 52 }], { a: 30 }, 'differs'],
  ['a missing fact', [{ a: 4 }, { a: 5 }], {}, 'differs'],
  ['an extra fact', [{}, {}], { a: null }, 'differs'],
  ['a fact that only one run has', [{ a: 4 }, {}], { a: 4 }, 'varies'],
  ['a difference beside a fact that varies', [{ a: 4, b: 1 }, { b: 1 }], {}, 'differs'],
  ['a missing fact that may follow after the end', [{ a: 140 }, { a: 141 }], {}, 'matches'],
  ['a missing fact without a time', [{ a: null }, { a: null }], {}, 'differs']
] as const

for (const [name, runs, result, verdict] of cases)
  t.test(`a cell with ${name} ${verdict}`, async t => {
    t.equal(compareCell(runs, result, endS).verdict, verdict)
  })

t.test('a fault changes something only if it does so in every run', async t => {
  t.ok(isAffected([{ a: 50 }, { a: 60 }], [{ a: 10 }], endS))
  t.notOk(isAffected([{ a: 50 }, { a: 11 }], [{ a: 10 }], endS))
})
