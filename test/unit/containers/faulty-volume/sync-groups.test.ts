// Tests which syncs share one delay of a slow disk.

import t from 'tap'
import { SyncGroups } from '../../../../lib/containers/faulty-volume/index.js'

t.test('only syncs that waited behind a delayed one share its delay', async t => {
  const groups = new SyncGroups()
  groups.open(1, 10, 500)
  t.ok(groups.join(1, 11, 501), 'another thread shares it')
  t.notOk(groups.join(1, 10, 502) || groups.join(1, 11, 502), 'no thread shares it twice')
  t.notOk(groups.join(2, 12, 502), 'another file does not share it')
  t.notOk(groups.join(1, 12, 900), 'a later sync does not share it')
  groups.close(1)
  t.notOk(groups.join(1, 12, 503), 'a sync of new data does not share it')
})
