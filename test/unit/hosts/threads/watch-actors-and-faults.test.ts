// Tests the resource versions and watch events of the journal of actor and fault objects.

import t from 'tap'
import { ObjectJournal } from '../../../../lib/hosts/threads/kabuki-api-objects/watch-change-log.js'

const object = (name: string, uid: string, state = 'Running') => ({ metadata: { name, uid }, status: { state } })

t.test('each change gets a revision, and a new UID counts as a deletion and a creation', async t => {
  const journal = new ObjectJournal(100)
  journal.sync([object('b', '1'), object('a', '2'), object('c', '3')])
  journal.sync([object('b', '1'), object('a', '2'), object('c', '3')])
  t.strictSame([journal.revision, journal.changesSince(103)], [103, []])
  journal.sync([object('b', '1', 'Paused'), object('a', '4')])
  const changes = journal
    .changesSince(103)
    .map(({ before, after, revision }) => [revision, before?.metadata.uid, after?.metadata.uid])
  t.strictSame(changes, [
    [104, '2', undefined],
    [105, '3', undefined],
    [106, '1', '1'],
    [107, undefined, '4']
  ])
  t.strictSame(
    journal.objects.map(({ metadata }) => [metadata.name, metadata.resourceVersion]),
    [
      ['a', '107'],
      ['b', '106']
    ]
  )
})

t.test('the journal returns undefined for a discarded or unknown revision', async t => {
  const journal = new ObjectJournal(100)
  t.strictSame([journal.changesSince(99), journal.changesSince(101)], [undefined, undefined])
  for (let incarnation = 0; incarnation < 501; incarnation++) journal.sync([object('a', String(incarnation))])
  t.strictSame([journal.changesSince(100), journal.changesSince(101).length], [undefined, 1_000])
})
