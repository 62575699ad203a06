// Tests how the fabric merges the listeners of many nodes.

import t from 'tap'
import { ReportedListeners } from '../../../../lib/kubernetes/fabric/reported-listeners.js'

t.test('a listener changes the list only when its first node adds it, or its last node removes it', async t => {
  const web = () => ({ address: '127.9.0.10', port: 80, transport: 'TCP', promised: false })
  const reported = new ReportedListeners()
  t.equal(reported.replace([], [web()]), true)
  t.equal(reported.replace([web()], [web()]), false)
  t.equal(reported.replace([], [web()]), false)
  t.equal(reported.replace([web()], []), false)
  t.strictSame(reported.list(), [web()])
  t.equal(reported.replace([web()], []), true)
  t.strictSame(reported.list(), [])
})
