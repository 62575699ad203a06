// Tests the notes about fields that have no effect or do not work.

import t from 'tap'
import { FieldNotes, type FieldPlanInfo, type UpdateVerdict } from '../../../../lib/testing/explore/analysis/index.js'

type Attempt = Partial<FieldPlanInfo & UpdateVerdict>

function notesAfter(attempts: readonly Attempt[]): string[] {
  const fieldNotes = new FieldNotes()
  for (const attempt of attempts)
    fieldNotes.add({ id: 'plan', text: '', field: 'a', ...attempt }, { step: 'update', ...attempt } as UpdateVerdict)
  return fieldNotes.notes.map(({ id, lines }) => `${id} ${lines}`)
}

const ignored = { hasNoEffect: true, mustHaveEffect: true }
const failing = { problem: 'Service web is missing' }
const rows: [string, Attempt[], string[]][] = [
  [
    'fields without an effect share a note',
    [{ hasNoEffect: true, field: 'b' }, { hasNoEffect: true }],
    ['note:no-effect a,b']
  ],
  ['an ignored setting of Kubernetes gets its own note', [ignored], ['note:ignored:a a', 'note:no-effect a']],
  ['a later effect withdraws the notes', [ignored, {}], []],
  ['an earlier effect prevents the notes', [{}, ignored], []],
  ['a neutral edit needs no effect', [{ ...ignored, isNeutral: true }], []],
  ['a skipped plan shows no effect', [{ hasNoEffect: true }, { skipReason: 'rejected' }], ['note:no-effect a']],
  ['a failure without a known cause is only listed', [{ isUnchecked: true }], ['note:not-working a']],
  ['each problem gets one note', [failing, { ...failing, field: 'b' }], ['note:fails:plan a', 'note:not-working a,b']],
  ['an arbitrary value may fail', [{ ...failing, mayNotWork: true }], []]
]
for (const [title, attempts, expected] of rows) t.test(title, async t => t.strictSame(notesAfter(attempts), expected))

t.test('at most ten fields get their own note, and all are listed', async t => {
  const fields = [...'abcdefghijkl']
  t.strictSame(notesAfter(fields.map(field => ({ ...ignored, field }))).slice(10), [`note:no-effect ${fields}`])
  t.strictSame(notesAfter(fields.map(field => ({ problem: field, field }))).slice(10), [`note:not-working ${fields}`])
})
