// Tests that the trace of a simulated experiment shows its failed calls, and the pod to which they went.

import t from 'tap'
import { runInSimulator } from '../../../../lib/hosts/simulator/node/run-chaos-experiment.js'
import { formatTraceLine, traceVersion } from '../../../../lib/runtime/trace/index.js'
import { readSubmittedExperiment } from '../../../../lib/tools/chaos/experiment/index.js'
import { openTrace, unlessChromium } from './browser.js'

const timeout = 60_000
const labels = { app: 'web' }
const experiment = {
  cluster: { nodes: 2, stores: 1 },
  manifests: [
    {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name: 'web', labels },
      spec: { nodeName: 'worker-1', containers: [{ name: 'web', image: 'nginx' }] }
    },
    { apiVersion: 'v1', kind: 'Service', metadata: { name: 'web' }, spec: { selector: labels, ports: [{ port: 80 }] } }
  ],
  probes: [{ name: 'shop', call: 'service/web', node: 'worker-2' }],
  steps: [{ wait: '1s' }, { fault: { action: 'partition', targets: ['worker-1'], for: '3s' } }, { wait: '5s' }]
}

t.test('the trace of an experiment has its calls instead of the prober’s messages', async t => {
  const records: any[] = [{ what: 'trace', version: traceVersion, source: 'simulator', title: 'calls', beganMs: 0 }]
  const parsed = readSubmittedExperiment({ file: 'calls.yaml', text: JSON.stringify(experiment) })
  const { probes } = await runInSimulator(parsed, { seed: 1, record: record => records.push(record) })
  const calls = records.filter(({ what }) => what === 'calls')
  t.hasStrict(calls, [
    { failure: '' },
    { clientNodes: ['worker-2'], pod: 'default/web', podNode: 'worker-1' },
    { failure: '' }
  ])
  t.equal(calls.length, 3)
  t.match(calls[1].failure, /no answer/)
  t.equal(
    calls.reduce((sum, { count }) => sum + count, 0),
    probes[0].calls
  )
  t.notOk(records.some(({ what, from, to }) => what === 'message' && /prober/.test(from + to)))

  await t.test('Chromium shows the failed calls, and opens their pod', unlessChromium, async t => {
    const { page, pageErrors } = await openTrace(t, records.map(formatTraceLine).join(''), timeout)
    const failed = page.getByRole('region', { name: 'Failed calls' })
    await failed.getByText('No call fails at this moment.').waitFor()
    await failed.getByRole('button', { name: 'Next failure' }).click()
    await failed.getByText(/calls from worker-2 to the pod default\/web on worker-1 failed: no answer/).waitFor()
    await failed.getByRole('button', { name: 'default/web' }).click()
    await page.locator('.details').getByText('worker-1').first().waitFor()
    t.strictSame(pageErrors, [])
  })
})
