// Tests the dashboard of a running cluster, both from a browser and from unauthenticated clients. It also tests saving
// the recorded history as a trace file.

import { readFileSync } from 'node:fs'
import { get, request } from 'node:http'
import { gunzipSync } from 'node:zlib'
import t from 'tap'
import { TraceReader, type TraceRecord } from '../../lib/runtime/trace/index.js'
import { StreamReader } from '../../lib/tools/dashboard/stream/index.js'
import { testdir } from '../support/testdir.js'
import { openChromium, unlessChromium } from '../unit/tools/dashboard/browser.js'
import { storeLeaderOf, TestCluster, until } from './cli-cluster-harness.js'
import { testDashboardActions } from './dashboard-actions.js'
import { browserTimeoutMs, testConsoles } from './dashboard-consoles.js'

const cluster = await TestCluster.up({ args: ['--nodes', '1'] })
t.teardown(async () => {
  await cluster.end()
  cluster.remove()
})
const dashboardUrl = /^ {2}dashboard +(\S+)$/m.exec(cluster.output)?.[1] ?? ''

/** Sends a request with arbitrary headers. `fetch` cannot be used because it sets the Host header itself. */
const sendRequest = (path: string, headers: object = {}, method = 'GET') =>
  new Promise<{ readonly status: number | undefined; readonly text: string }>((resolve, reject) => {
    const outgoing = request(new URL(path, dashboardUrl), { method, headers: headers as never }, async response => {
      let text = ''
      for await (const chunk of response.setEncoding('utf8')) text += chunk
      resolve({ status: response.statusCode, text })
    })
    outgoing.on('error', reject).end()
  })
const performAction = async (action: object) => {
  const response = await fetch(new URL('deed', dashboardUrl), { method: 'POST', body: JSON.stringify(action) })
  return { status: response.status, text: await response.text() }
}

/** Collects the records of the dashboard's event stream, as an open browser tab would. */
class StreamObserver {
  readonly records: TraceRecord[] = []
  readonly #abortController = new AbortController()

  constructor() {
    void this.#read().catch(() => undefined)
  }

  async #read(): Promise<void> {
    const { body } = await fetch(new URL('stream', dashboardUrl), { signal: this.#abortController.signal })
    const reader = new StreamReader()
    const decoder = new TextDecoder()
    for await (const bytes of body as never as AsyncIterable<Uint8Array>)
      for (const { records } of reader.take(decoder.decode(bytes, { stream: true }))) this.records.push(...records)
  }

  close(): void {
    this.#abortController.abort()
  }
}

const killsMax = 20

/**
 * Kills the store's leader until another member succeeds it. A killed member restarts, and may win the election itself.
 */
async function replaceStoreLeader(kill: (address: string) => Promise<void>) {
  for (let kills = 0; kills < killsMax; kills++) {
    const killed = await storeLeaderOf(cluster)
    await kill(killed.address)
    const successor = await until('a later term has a leader', async () => {
      const leader = await storeLeaderOf(cluster)
      return leader.term > killed.term && leader
    })
    if (successor.address !== killed.address) return { killed, successor }
  }
  throw new Error(`the killed member won ${killsMax} elections in a row`)
}

t.test('the dashboard listens on loopback, and requires its secret URL and a matching Host and Origin', async t => {
  t.match(dashboardUrl, /^http:\/\/127\.0\.0\.1:\d+\/[\w-]{32}\/$/)
  t.strictSame(JSON.parse(await cluster.kabukiOk('dashboard', '-o', 'json')), { page: dashboardUrl })
  t.match(await sendRequest(''), { status: 200, text: /data-source="live"/ })
  for (const file of ['page.js', 'page.css']) t.equal((await sendRequest(file)).status, 200, file)
  for (const path of ['/', '/stream', '/deed', `/${'x'.repeat(32)}/`])
    t.strictSame(await sendRequest(path), { status: 401, text: '' }, path)
  const { host } = new URL(dashboardUrl)
  t.hasStrict(await sendRequest('', { host: 'rebound.example' }), { status: 403 })
  t.hasStrict(await sendRequest('deed', { host, origin: 'http://other.example' }, 'POST'), { status: 403 })
})

t.test('a dashboard client receives cluster events, and can apply manifests and inject faults', async t => {
  const observer = new StreamObserver()
  t.teardown(() => observer.close())
  const waitForRecord = (description: string, matches: (record: any) => boolean) =>
    until(description, async () => observer.records.find(matches))
  await waitForRecord('the stream reports a node', ({ key }) => key === 'minions/worker-1')
  const manifest = 'apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: made-here\n'
  t.match(await performAction({ action: 'apply', text: manifest }), { status: 200, text: /made-here/ })
  await waitForRecord(
    'the stream reports the new ConfigMap',
    ({ key, object }) => key === 'configmaps/default/made-here' && object !== null
  )
  const { killed, successor } = await replaceStoreLeader(async target => {
    t.match(await performAction({ action: 'kill', targets: [target], power: true }), { status: 200, text: /killed/ })
  })
  await waitForRecord(
    'the stream reports the kill action',
    ({ entry }) => entry?.type === 'fault' && entry.targets[0] === killed.address
  )
  await waitForRecord(
    'the stream reports the new leader',
    ({ what, address, facts }) =>
      what === 'actor' && address === successor.address && facts.role === 'leader' && facts.term === successor.term
  )
  t.hasStrict(await performAction({ action: 'remove', key: 'configmaps/default/made-here' }), { status: 200 })
  await waitForRecord(
    'the stream reports the deletion',
    ({ key, object }) => key === 'configmaps/default/made-here' && object === null
  )
})

t.test('each dashboard view in a browser shows data of the running cluster', unlessChromium, async t => {
  await cluster.kubectlOk('create', 'deployment', 'web', '--image=nginx', '--replicas=2')
  await cluster.kubectlOk('rollout', 'status', 'deployment', 'web')
  const { items } = await cluster.get('pods')
  const browser = await openChromium()
  t.teardown(() => browser.close())
  const tab = await browser.newPage({ viewport: { width: 1280, height: 800 } })
  tab.setDefaultTimeout(browserTimeoutMs)
  await tab.goto(dashboardUrl)
  const openTab = (name: string) => tab.getByRole('tab', { name, exact: true }).click()
  await openTab('Objects')
  await tab.getByRole('searchbox', { name: 'Search objects' }).fill('pod web')
  t.equal(items.length, 2)
  for (const { metadata, spec } of items)
    await tab
      .getByRole('treeitem')
      .filter({ hasText: metadata.name })
      .filter({ hasText: `ready on ${spec.nodeName}` })
      .waitFor()
  const slider = tab.getByRole('slider', { name: 'Displayed time' })
  await until('the history is loaded', async () => (await slider.getAttribute('min')) === '0')
  await slider.fill((await slider.getAttribute('min')) ?? '')
  await tab.getByText('0 found').waitFor() // The pods did not exist yet at the earliest recorded time.
  await tab.getByRole('button', { name: 'Back to now' }).click()
  await tab.getByRole('treeitem').filter({ hasText: items[0].metadata.name }).first().waitFor()
  await openTab('Raft')
  const { address: leader, term } = await storeLeaderOf(cluster)
  await tab.getByRole('heading', { name: `${leader.split('/')[0]} is the leader of term ${term}` }).waitFor()
  // The previous leader was killed before this browser connected, but the dashboard still shows the votes of that
  // election.
  const election = tab.getByRole('article').filter({ hasText: new RegExp(`is elected in term ${term}\\b`) })
  await election.getByText('Vote for me.').first().waitFor()
  t.match(await election.first().textContent(), /control-\d yes/)
  await openTab('Scheduling')
  await tab
    .getByRole('option', { name: `${items[0].metadata.name} on ${items[0].spec.nodeName}` })
    .waitFor({ state: 'attached' })
  await openTab('Watches')
  // These watches started before the dashboard was opened.
  await tab.getByText('Who watches each kind').click()
  await tab
    .locator('.watches dd')
    .getByText(/kubelet/)
    .first()
    .waitFor()
  await cluster.kubectlOk('create', 'service', 'clusterip', 'fanned', '--tcp=80:80')
  await tab.locator('.watches h2').getByText('created Service fanned').waitFor()
  await tab.locator('.fan-out .row', { hasText: 'kube-prox' }).getByText('got it after').first().waitFor()
  await openTab('Load')
  await tab.getByText('Memory').first().waitFor()
  await testDashboardActions(t, cluster, tab)
})

t.test('the Kill button kills the store leader, and the dashboard shows the new leader', unlessChromium, async t => {
  const browser = await openChromium()
  t.teardown(() => browser.close())
  const tab = await browser.newPage({ viewport: { width: 1280, height: 800 } })
  tab.setDefaultTimeout(browserTimeoutMs)
  const browserErrors: string[] = []
  tab.on('pageerror', error => browserErrors.push(error.message))
  tab.on('console', message => message.type() === 'error' && browserErrors.push(message.text()))
  await tab.goto(dashboardUrl)
  const machinesPanel = tab.getByRole('navigation', { name: 'Machines' })
  const cardOf = (address: string) =>
    machinesPanel.getByRole('listitem').filter({ hasText: address.split('/')[0] as string })
  const { successor } = await replaceStoreLeader(async address => {
    await cardOf(address).getByRole('button', { name: 'store, leader' }).click()
    await tab.getByRole('button', { name: 'Kill', exact: true }).click()
  })
  const after = successor.address
  await cardOf(after).getByRole('button', { name: 'store, leader' }).waitFor()
  await tab
    .getByRole('region', { name: 'What happened' })
    .getByText(`${after.split('/')[0]}'s store becomes leader`)
    .first()
    .waitFor()
  t.strictSame(browserErrors, [])
})

t.test('the dashboard serves pod logs and terminals', t => testConsoles(t, cluster, dashboardUrl))

t.test('a client that does not read the event stream does not block other clients', async t => {
  const idle = get(new URL('stream', dashboardUrl), response => response.pause())
  t.teardown(() => idle.destroy())
  const observer = new StreamObserver()
  t.teardown(() => observer.close())
  await cluster.kubectlOk('create', 'configmap', 'seen')
  await until('the other client receives the new ConfigMap', async () =>
    observer.records.some((record: any) => record.key === 'configmaps/default/seen')
  )
})

t.test('`trace save` writes the recorded history as a plain or gzipped trace', async t => {
  const directory = testdir(t)
  await cluster.kabukiOk('trace', 'save', `${directory}/plain.trace`)
  await cluster.kabukiOk('trace', 'save', `${directory}/small.trace.gz`, '--for', '200ms')
  for (const text of [
    readFileSync(`${directory}/plain.trace`, 'utf8'),
    gunzipSync(readFileSync(`${directory}/small.trace.gz`)).toString()
  ]) {
    const reader = new TraceReader()
    const records = [...reader.parseChunk(text), ...reader.end()]
    t.hasStrict(reader.head, { source: 'cluster', title: 'kabuki up: 1 node, 3 stores' })
    t.ok(records.some((record: any) => record.key === 'configmaps/default/seen'))
    t.ok(records.some(({ what }) => what === 'message'))
  }
})
