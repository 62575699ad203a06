// Tests a user's actor system in the playground. A link from `kabuki sim` must reproduce that run, and the views must
// show the facts and logs that those actors publish.

import t from 'tap'
import { supervisorOf } from '../../../../../actors/supervisor.js'
import { ClusterHistory } from '../../../../../lib/observability/history/cluster/index.js'
import { storyOf, verdictAt } from '../../../../../lib/observability/history/story/index.js'
import type { TraceRecord } from '../../../../../lib/runtime/trace/index.js'
import { type PlaygroundLink, readLink, SystemPlayground } from '../../../../../lib/tools/dashboard/playground/index.js'
import { machineListAt } from '../../../../../lib/tools/dashboard/views/index.js'
import { exampleFile, findFailingRun } from './load-example-and-find-failure.js'

for (const name of ['lock', 'failover'])
  t.test(`the link for the ${name} example reproduces its failure at the same time, and no earlier`, async t => {
    const { system, failure, link } = await findFailingRun(exampleFile(name))
    const { seed, deeds: script } = readLink(link) as PlaygroundLink
    const history = new ClusterHistory()
    const playground = new SystemPlayground({
      system,
      supervisorOf,
      seed,
      script,
      record: record => history.add([record])
    })
    const verdictBy = (atUs: number): unknown => playground.runToCue({ atUs }, atUs) && verdictAt(history, atUs)
    t.equal(verdictBy(failure.atUs - 1), undefined)
    t.strictSame(verdictBy(failure.atUs), { what: 'verdict', ...failure })
    t.match(playground.perform({ action: 'apply', text: 'kind: Pod' }).value, { ok: false, text: /needs Kubernetes/ })
  })

t.test('a user’s actor with the name of a built-in component is still shown as a user’s actor', async t => {
  const userActor = {
    what: 'actor',
    address: 'client/store',
    actor: 'own:client/store',
    thread: '',
    state: 'running',
    reason: ''
  } as const
  const records: TraceRecord[] = [
    { ...userActor, atUs: 1, facts: { role: 'leader', count: 1 } },
    { ...userActor, atUs: 2, facts: { role: 'leader', count: 2 } },
    { what: 'note', atUs: 3, address: userActor.address, event: 'log', fields: { text: 'is tired' } },
    { ...userActor, atUs: 4, facts: {}, state: 'down', reason: 'killed' }
  ]
  const history = new ClusterHistory()
  history.add(records)
  t.hasStrict(machineListAt(history, 3).control, [
    { name: 'client', components: [{ name: 'store', facts: 'role leader, count 2' }] }
  ])
  t.strictSame(
    storyOf(history).map(({ text }) => text),
    ["client's store reports role leader, count 1", "client's store: is tired"]
  )
})
