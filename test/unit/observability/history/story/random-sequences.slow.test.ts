// Plays random sequences of faults, changes, advances and long waits in a simulated cluster. The records pass through
// the buffer of a running cluster's dashboard, which forgets old states, and the story is told from the saved trace.

import t from 'tap'
import { ClusterHistory } from '../../../../../lib/observability/history/cluster/index.js'
import { storyOf } from '../../../../../lib/observability/history/story/index.js'
import { formatTraceLine, TraceReader, traceVersion } from '../../../../../lib/runtime/trace/index.js'
import { Playground } from '../../../../../lib/tools/dashboard/playground/index.js'
import { HistoryBuffer } from '../../../../../lib/tools/dashboard/stream/index.js'
import { isLong } from '../../../../support/long.js'
import { playgroundActors } from '../../../tools/dashboard/playground/fixture-cluster.js'
import { drawMoves } from '../../../tools/dashboard/playground/random-actions.js'
import { Observer } from './observer.js'

const seeds = isLong ? 10 : 2
const header = { what: 'trace', version: traceVersion, source: 'cluster', title: '', beganMs: 0 } as const

function play(seed) {
  const observer = new Observer()
  const buffer = new HistoryBuffer({ lengthMax: 32 << 20, ageMsMax: 60_000, messagesPerSecondMax: 1 })
  const causes = []
  const pending = []
  const record = record => {
    observer.add(record)
    if (record.what === 'history') causes.push(record)
    else if (record.what !== 'message' && record.what !== 'detail') pending.push(record)
  }
  const playground = new Playground({ cast: playgroundActors, seed, record })
  const performed = []
  // An action that is rejected at once sends nothing, and is not part of the run.
  const perform = action => {
    const result = playground.perform(action)
    if (result.value?.ok !== false) performed.push({ atUs: playground.nowUs, result })
  }
  for (const move of drawMoves(seed, { pauseMsMax: isLong ? Infinity : 60_000 })) {
    if (move.type === 'act') perform(move.action)
    else playground.run(playground.nowUs + move.forMs * 1000)
    buffer.add(playground.nowUs / 1000, pending.splice(0))
  }
  const lines = [...[header, ...causes].map(formatTraceLine), ...buffer.before(buffer.next)]
  const history = new ClusterHistory()
  history.add(new TraceReader().parseChunk(lines.join('')))
  return { observer, performed, sentences: storyOf(history) }
}

for (let seed = 1; seed <= seeds; seed++) {
  t.test(`the story of seed ${seed} matches an observer's log`, async t => {
    const { observer, performed, sentences } = play(seed)
    const isOutside = ({ text }) => /^(You|The fault) /.test(text)
    const unconfirmed = sentences.filter(sentence => !isOutside(sentence) && !observer.confirms(sentence))
    t.strictSame(
      unconfirmed.map(({ atUs, text }) => `${atUs} ${text}`),
      []
    )
    t.strictSame(observer.untold(sentences), [])

    const actions = sentences.filter(({ text }) => text.startsWith('You '))
    t.strictSame(
      actions.map(({ atUs, text }) => [atUs, text.endsWith('fails')]),
      performed.map(({ atUs, result }) => [atUs, result.value?.ok === false]),
      'each action has one sentence at its time, which says if it failed'
    )
  })
}

t.test('the observer rejects a wrong fact, a wrong time and a missing sentence', async t => {
  const { observer, sentences } = play(1)
  const ready = sentences.find(({ text }) => text === 'web has all 4 pods ready')
  t.ok(observer.confirms(ready))
  t.notOk(observer.confirms({ ...ready, text: 'web has all 9 pods ready' }))
  t.notOk(observer.confirms({ ...ready, atUs: ready.atUs + 3_600e6 }))
  t.not(observer.untold([]).length, 0)
})
