// Tests the Objects, Scheduling, Watches and Load views in a real browser, with mouse and keyboard, and with text that
// contains HTML markup.

import t from 'tap'
import {
  formatTraceLine,
  summarizeMessage,
  type TraceRecord,
  traceVersion
} from '../../../../lib/runtime/trace/index.js'
import { node, pod } from '../../kubernetes/scheduler/fixtures.js'
import { message, object, removed, second, stored } from '../../observability/history/trace-record-builders.js'
import { openTrace, unlessChromium } from './browser.js'

const timeout = 60_000
const markup = '<img src=x onerror=alert(1)>'
const web = (replicas: number, readyReplicas: number) =>
  object('Deployment', 'web', {
    metadata: { annotations: { evil: markup } },
    spec: { replicas },
    status: { replicas, readyReplicas, updatedReplicas: replicas }
  })
const basePod = pod('web-1', { requests: { cpu: '1' } })
const reference = [
  { apiVersion: 'apps/v1', kind: 'Deployment', name: 'web', uid: web(1, 1).metadata.uid ?? '', controller: true }
]
const ownedPod = { ...basePod, metadata: { ...basePod.metadata, ownerReferences: reference } }
const failing = {
  phase: 'Pending',
  containerStatuses: [{ name: 'c', state: { waiting: { reason: 'ErrImagePull', message: markup } } }]
}
const request = { method: 'GET', path: '/api/v1/pods?watch=true&resourceVersion=5' }
const listRequest = message(
  second,
  'control-0/scheduler',
  'control-0/apiserver',
  'ask',
  summarizeMessage({ method: 'GET', path: '/api/v1/pods' }),
  {
    type: 'request'
  }
)
const records: readonly TraceRecord[] = [
  stored(1, 1, node('a') as never),
  stored(1, 2, node('b', { allocatable: { cpu: '100m' } }) as never),
  stored(second, 3, web(2, 1)),
  stored(second, 4, ownedPod as never),
  message(second, 'control-0/scheduler', 'control-0/apiserver', 'open', summarizeMessage([9, request]), {
    type: 'watch'
  }),
  listRequest,
  message(second + 4_000, 'control-0/apiserver', 'control-0/scheduler', 'answer', 'status 200', {
    cause: listRequest.id
  }),
  stored(2 * second, 6, { ...ownedPod, spec: { ...ownedPod.spec, nodeName: 'a' }, status: failing } as never),
  message(2 * second, 'control-0/apiserver', 'control-0/scheduler', 'items', 'revision 6: MODIFIED Pod default/web-1'),
  stored(3 * second, 7, web(3, 1)),
  stored(3 * second, 8, object('ConfigMap', 'gone')),
  removed(4 * second, 9, object('ConfigMap', 'gone'))
]
const head = { what: 'trace', version: traceVersion, source: 'simulator', title: 'objects', beganMs: 0 } as const
const trace = [head, ...records].map(formatTraceLine).join('')

t.test('the object views work in Chromium', { ...unlessChromium, timeout: 3 * timeout }, async t => {
  const { page, pageErrors } = await openTrace(t, trace, timeout)
  const openTab = (name: string) => page.getByRole('tab', { name, exact: true }).click()

  await t.test(
    'unhealthy workloads are listed first, and their details and history are reachable by keyboard',
    async t => {
      await openTab('Objects')
      await page.getByText(/^1 (workload|of \d workloads) unhealthy/).waitFor()
      await page.getByRole('tree', { name: 'Objects' }).focus()
      for (const key of ['ArrowDown', 'ArrowDown', 'Enter']) await page.keyboard.press(key)
      const details = page.getByRole('region', { name: 'Pod web-1' })
      await details.getByText(`ErrImagePull: ${markup}`).waitFor()
      await details.getByRole('button', { name: 'Terminal' }).click()
      await details.getByText('A trace does not include logs or a terminal.').waitFor()
      await details.getByRole('button', { name: 'Deployment web' }).click()
      t.match(await page.getByRole('region', { name: 'Deployment web' }).textContent(), /3\.000 sspec\.replicas 2 3/)
      t.equal(await page.getByRole('button', { name: 'Delete' }).count(), 0, 'a trace file offers no Delete button')
    }
  )

  await t.test('search finds a deleted object after the user goes back to a time before its deletion', async t => {
    await page.getByRole('searchbox', { name: 'Search objects' }).fill('configmap gone')
    await page.getByText('0 found').waitFor()
    await page.getByRole('region', { name: 'Deployment web' }).getByRole('button', { name: '3.000 s' }).click()
    await page.getByRole('button', { name: 'Show matches of all kinds' }).click()
    await page.getByText('1 found').waitFor()
    t.match(await page.getByRole('treeitem').textContent(), /ConfigMap.*gone/)
  })

  await t.test('the views show why a pod got its node, the open watches and the response times', async () => {
    await openTab('Scheduling')
    await page.getByText('The pod fit only on a.').waitFor()
    await page.getByText('Insufficient cpu').waitFor()
    await openTab('Watches')
    await page.getByText('Who watches each kind').click()
    await page.locator('.watches dd', { hasText: 'control-0/scheduler' }).waitFor()
    await openTab('Load')
    await page.getByText('1 response: median 4 ms').waitFor()
  })

  await t.test('no view overflows the page, and no text is interpreted as markup', async t => {
    for (const width of [1280, 800, 390]) {
      await page.setViewportSize({ width, height: 800 })
      for (const name of ['Objects', 'Scheduling', 'Watches', 'Load']) {
        await openTab(name)
        const overflow = await page.evaluate(
          "document.querySelector('.view').scrollWidth - document.querySelector('.view').clientWidth"
        )
        t.ok(overflow <= 0, `${name} at ${width} pixels`)
      }
    }
    t.strictSame(pageErrors, [])
  })
})
