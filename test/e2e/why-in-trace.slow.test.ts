// Tests that a trace has the causes of a running cluster, also those from before its dashboard started.

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { startCluster } from '../../lib/index.js'
import { TraceReader } from '../../lib/runtime/trace/index.js'
import { reservePorts } from '../support/reservations.js'
import { command, runNode } from './cli-cluster-harness.js'
import { evictionMs, tolerations } from './short-toleration.js'

const spec = { nodeName: 'worker-1', tolerations, containers: [{ name: 'web', image: 'nginx' }] }
const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { namespace: 'default', name: 'web' }, spec }

t.test('a trace that is saved after the clock was advanced gives the same answer as the cluster', async t => {
  const cluster = await startCluster({ nodes: 2, pagePort: await reservePorts(1) })
  t.teardown(() => cluster.stop())
  const run = async (...words) => (await runNode([command, ...words, '--data-dir', cluster.dataDir])).stdout
  await cluster.client.apply(pod)
  await cluster.settled()
  await cluster.chaos.kill('worker-1', { stayDown: true })
  await cluster.advance(evictionMs)
  await cluster.client.until(pod, found => found?.metadata.deletionTimestamp !== undefined)

  const file = join(cluster.dataDir, 'run.trace')
  await run('trace', 'save', file)
  const answer = await run('why', 'pod/web', '-o', 'json')
  t.match(answer, /You killed worker-1/)
  t.equal((await runNode([command, 'why', 'pod/web', '-o', 'json', '--trace', file])).stdout, answer)

  const effects = await run('why', '--effects', 'kill-1', '-o', 'json')
  t.match(JSON.parse(effects).text, /You killed worker-1.*marked worker-1 unreachable.*deleted pod web.*Still waiting/s)
  const fromTrace = await runNode([command, 'why', '--effects', 'kill-1', '-o', 'json', '--trace', file])
  t.equal(fromTrace.stdout, effects)
  t.match(await runNode([command, 'why', '--effects', '--trace', file]), { code: 1, stderr: /^ +kill-1 /m })
  t.match(await runNode([command, 'why', '--trace', file]), { stderr: /missing required argument/ })

  const records: any[] = new TraceReader().parseChunk(readFileSync(file, 'utf8'))
  const kill = records.find(({ entry }) => entry?.type === 'fault')
  const unready = records.find(
    ({ key, object }) => key === 'minions/worker-1' && JSON.stringify(object).includes('NodeStatusUnknown')
  )
  t.ok(unready.atUs > kill.atUs, 'the node fails after it is killed')

  const otlpFile = join(cluster.dataDir, 'run.json')
  await run('trace', 'save', otlpFile, '--format', 'otlp')
  const spans = JSON.parse(readFileSync(otlpFile, 'utf8')).resourceSpans.flatMap(
    ({ scopeSpans }) => scopeSpans[0].spans
  )
  const traceOf = words => spans.find(({ name }) => name.startsWith(words)).traceId
  t.equal(traceOf('deleted pod web'), traceOf('killed worker-1'))
})
