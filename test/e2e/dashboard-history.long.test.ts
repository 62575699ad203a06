// Tests the event list of a cluster on threads: under random actions, across a restart, and where the state has gone.

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import t from 'tap'
import { storyOf } from '../../lib/observability/history/story/index.js'
import { formatTraceLine, TraceReader } from '../../lib/runtime/trace/index.js'
import { isFault } from '../../lib/tools/dashboard/actions/index.js'
import { Observer } from '../unit/observability/history/story/observer.js'
import { historyFrom } from '../unit/observability/history/trace-record-builders.js'
import { openTrace, unlessChromium } from '../unit/tools/dashboard/browser.js'
import { drawMoves } from '../unit/tools/dashboard/playground/random-actions.js'
import { TestCluster } from './cli-cluster-harness.js'

const timeout = 600_000
const args = ['--nodes', '3']
/** A component's thread can take seconds to start on a busy machine. */
const toleranceUs = 15_000_000

async function saveTrace(cluster) {
  const file = join(cluster.dataDir, 'run.trace')
  await cluster.kabukiOk('trace', 'save', file)
  const text = readFileSync(file, 'utf8')
  const records = new TraceReader().parseChunk(text)
  return { text, records, sentences: storyOf(historyFrom(records)) }
}

/** Returns for each action that the cluster took whether it failed. */
async function play(cluster, moves) {
  const { page } = JSON.parse(await cluster.kabukiOk('dashboard', '-o', 'json'))
  const failures = []
  for (const move of moves) {
    if (move.type === 'advance') await cluster.kabukiOk('clock', 'advance', `${move.forMs}ms`)
    if (move.type === 'wait') await sleep(Math.min(move.forMs, 3_000))
    if (move.type !== 'act') continue
    const { ok } = await fetch(new URL('deed', page), { method: 'POST', body: JSON.stringify(move.action) })
    if (ok || !isFault(move.action)) failures.push(!ok)
  }
  return failures
}

for (const seed of [1, 2, 3]) {
  t.test(`the event list of seed ${seed} matches an observer's log, also after a restart`, { timeout }, async t => {
    let cluster = await TestCluster.up({ args })
    t.teardown(async () => {
      await cluster.end()
      cluster.remove()
    })
    const moves = drawMoves(seed, { pauseMsMax: 60_000 })
    const restartAt = 3 + 2 * (1 + (seed % 6))
    for (const [run, part] of [moves.slice(0, restartAt), moves.slice(restartAt)].entries()) {
      if (run === 1) {
        await cluster.end()
        cluster = await TestCluster.up({ args, dataDir: cluster.dataDir })
      }
      const failures = await play(cluster, part)
      await cluster.kabukiOk('chaos', 'heal', '--all', '--wait', '--timeout', '3m')
      const { records, sentences } = await saveTrace(cluster)
      const observer = new Observer(toleranceUs)
      for (const record of records) observer.add(record)
      const texts = sentences.map(({ text }) => text)
      const inside = sentences.filter(({ text }) => !/^(You|The fault) /.test(text))
      t.strictSame(
        inside.filter(sentence => !observer.confirms(sentence)).map(({ text }) => text),
        []
      )
      t.strictSame(
        texts.filter(text => text.startsWith('You ')).map(text => text.endsWith('fails')),
        [...failures, false]
      )
      t.equal(
        texts.some(text => / joins?$| requests /.test(text)),
        run === 0,
        'a restart repeats no old event'
      )
    }
  })
}

t.test('the page lists a fault whose state has gone, and says so', { ...unlessChromium, timeout }, async t => {
  const cluster = await TestCluster.up({ args })
  t.teardown(async () => {
    await cluster.end()
    cluster.remove()
  })
  await cluster.kubectlOk('create', 'deployment', 'web', '--image=nginx', '--replicas=3')
  await cluster.kubectlOk('rollout', 'status', 'deployment/web')
  await cluster.kabukiOk('chaos', 'kill', 'worker-2', '--stay-down')
  await cluster.kabukiOk('clock', 'advance', '6m')
  await cluster.kabukiOk('chaos', 'resume', 'worker-2', '--wait')
  const { text, sentences } = await saveTrace(cluster)
  const { atUs } = sentences.find(sentence => sentence.text === 'You resume worker-2')
  const { page } = await openTrace(t, text + formatTraceLine({ what: 'snapshot', atUs }), 120_000)
  const line = words => page.locator('.story li', { hasText: words })
  t.match(await line('You kill worker-2').textContent(), /state no longer recorded/)
  t.notMatch(await line('You resume worker-2').textContent(), /no longer/)
  await line('You kill worker-2').getByRole('button').first().click()
  await page.getByText("The record no longer has the cluster's state at this moment.").waitFor()
  await line('on worker-2 is evicted').getByRole('button', { name: 'Why' }).click()
  await page.getByRole('region', { name: 'Why' }).getByText('You killed worker-2.').waitFor()
})
