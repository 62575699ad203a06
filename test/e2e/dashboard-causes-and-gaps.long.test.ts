// Tests in a real browser that the pages name the true causes of restores and overloads, and that they show a gap in
// the record as a gap.

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import type { Page } from 'playwright-core'
import t, { type Test } from 'tap'
import { serveSite } from '../../bin/commands/playground/site-server.js'
import { playgroundSite } from '../../bin/commands/playground/static-site.js'
import { testdir } from '../support/testdir.js'
import { openChromium, openTrace, unlessChromium } from '../unit/tools/dashboard/browser.js'
import { TestCluster, until } from './cli-cluster-harness.js'

const timeoutMs = 120_000
const options = { ...unlessChromium, timeout: 6 * timeoutMs }

t.setTimeout(24 * timeoutMs)

async function openPage(t: Test, url: string): Promise<Page> {
  const browser = await openChromium()
  t.teardown(() => browser.close())
  const page = await browser.newPage({ viewport: { width: 1440, height: 900 } })
  page.setDefaultTimeout(timeoutMs)
  page.on('pageerror', error => t.fail(error.message))
  await page.goto(url)
  return page
}

async function openPlayground(t: Test, link: string): Promise<Page> {
  const { server, url } = await serveSite(playgroundSite(), 0)
  t.teardown(() => server.close())
  return await openPage(t, `${url}${link}`)
}

const line = (page: Page, text: string | RegExp) => page.locator('.story li', { hasText: text })
const whyPanel = (page: Page) => page.getByRole('region', { name: 'Why' })
const openTab = (page: Page, name: string) => page.getByRole('tab', { name, exact: true }).click()
const whyButton = { name: 'Why', exact: true }

async function showObject(page: Page, kind: string, name: string) {
  await openTab(page, 'Objects')
  await page.getByRole('button', { name: 'All', exact: true }).click()
  await page.getByRole('searchbox', { name: 'Search objects' }).fill(`${kind} ${name}`)
  await page
    .getByRole('treeitem')
    .filter({ hasText: new RegExp(`${kind}\\s*${name}(?!-)`) })
    .first()
    .click()
  const details = page.getByRole('region', { name: `${kind} ${name}`, exact: true })
  await details.waitFor()
  return details
}

async function checkOldPod(t: Test, page: Page): Promise<void> {
  const details = await showObject(page, 'Pod', 'db')
  await details.locator('.history li', { hasText: /before the recording\s*first seen/ }).waitFor()
  t.notMatch(await details.locator('.history').textContent(), /created/)
  await details.getByRole('button', { name: 'Why this node?' }).click()
  await page.getByText('The pod was bound before the recording began.').waitFor()
  t.equal(await page.getByText('Bound at').count(), 0)
  const secret = await showObject(page, 'Secret', 'old')
  await secret.getByRole('button', { name: 'Who saw its last write?' }).click()
  await page.getByText('The record does not have that write').waitFor()
  await page.getByRole('combobox').and(page.locator('.watches select')).focus()
  t.notMatch(await page.locator('.watches').textContent(), /was (changed|written)\./)
}

t.test('a cluster that has been restarted shows what its record has', options, async t => {
  const args = ['--nodes', '1', '--stores', '1']
  let cluster = await TestCluster.up({ args })
  t.teardown(async () => {
    await cluster.end()
    cluster.remove()
  })
  const directory = testdir(t)
  await cluster.kubectlOk('create', 'secret', 'generic', 'old', '--from-literal=a=1')
  await cluster.kubectlOk('create', 'secret', 'generic', 'edited', '--from-literal=a=1')
  await cluster.kubectlOk('run', 'db', '--image=nginx')
  await cluster.kubectlOk('create', 'deployment', 'web', '--image=nginx', '--replicas=4')
  await cluster.kubectlOk('rollout', 'status', 'deployment/web')
  // Timestamps have whole seconds, so the objects must be older than that.
  await cluster.kabukiOk('clock', 'advance', '5s')
  // A process that is killed does not release its Leases, so its successor finds its own names in them.
  await cluster.end('SIGKILL')
  cluster = await TestCluster.up({ args, dataDir: cluster.dataDir })
  const { page: url } = JSON.parse(await cluster.kabukiOk('dashboard', '-o', 'json'))
  const page = await openPage(t, url)

  await t.test('each component becomes leader', async () => {
    for (const name of ['store', 'scheduler', 'controller-manager'])
      await line(page, `${name} becomes leader`).waitFor()
  })

  await t.test('what happened before the restart has no time', t => checkOldPod(t, page))

  await t.test('a saved trace says the same', async t => {
    const file = join(directory, 'run.trace.gz')
    await cluster.kabukiOk('trace', 'save', file)
    await checkOldPod(t, (await openTrace(t, gunzipSync(readFileSync(file)).toString(), timeoutMs)).page)
  })

  await t.test('an edit of a Secret is in its history, without the value', async t => {
    await cluster.kubectlOk('patch', 'secret', 'edited', '-p', '{"stringData":{"a":"hunter2"}}')
    const details = await showObject(page, 'Secret', 'edited')
    await details.locator('.history li', { hasText: /\dchanged$/ }).waitFor()
    t.notMatch(await details.textContent(), /hunter2|aHVudGVyMg/)
  })

  await t.test('a restore has a line, and explains a scaling and a deletion that it has undone', async t => {
    await cluster.kubectlOk('wait', 'pod/db', '--for=condition=Ready', '--timeout=120s')
    const backup = join(directory, 'state.snap')
    await cluster.kabukiOk('store', 'save', backup)
    await cluster.kubectlOk('scale', 'deployment/web', '--replicas=2')
    await cluster.kubectlOk('delete', 'pod/db')
    await cluster.kubectlOk('run', 'lost', '--image=nginx')
    await cluster.kabukiOk('store', 'restore', backup, '--live', '--bump-revision', '100000', '--mark-compacted')
    await line(page, /The restore removes pod lost; it brings back .*; it resets Deployment web/).waitFor()
    await until('the kubelet has missed the container', async () =>
      (await cluster.kabukiOk('why', 'pod/db')).includes('found the container')
    )
    const pod = await showObject(page, 'Pod', 'db')
    await pod.locator('.history li', { hasText: 'restored' }).waitFor()
    await pod.getByRole('button', whyButton).click()
    await whyPanel(page).getByText('found the container db of the pod gone').waitFor()
    t.match(await whyPanel(page).textContent(), /deleted the pod.*You restored the store.*brought back the pod/)
    t.notMatch(await whyPanel(page).textContent(), /machine had stopped/)
    await (await showObject(page, 'Deployment', 'web')).getByRole('button', whyButton).click()
    await whyPanel(page).getByText('The restore undid the latest changes of the Deployment').waitFor()
    t.match(await whyPanel(page).textContent(), /scaled the Deployment from 4 to 2/)
  })

  await t.test('an advance has its full length, and the conditions of a deleted pod stand still', async t => {
    const details = await showObject(page, 'Pod', 'db')
    await cluster.kubectlOk('delete', 'pod/db')
    await details.getByText(/^deleted at/).waitFor()
    const conditions = details.locator('h3:text("Conditions") + ul')
    const before = await conditions.textContent()
    t.match(before, /for \d/)
    // The flood keeps the cluster busy, so that real time passes between the steps.
    await cluster.kabukiOk('chaos', 'flood', 'apiserver', '--request', 'list pods', '--rate', '20')
    await cluster.kabukiOk('clock', 'advance', '6m')
    await line(page, /The clock advances by 6 min(?! \d\d)/).waitFor()
    t.equal(await conditions.textContent(), before)
  })
})

t.test('an overload has its lines and its culprit, and is the first difference of a fork', options, async t => {
  const flood = 'flood:apiserver:request=list%20clusterroles:rate=2500:for=4s:user=system%3Akube-controller-manager'
  const page = await openPlayground(t, `#seed=7&deeds=1000:${flood}&at=12000`)
  const start = line(page, /apiserver is overloaded: \d+% of the work was lists of clusterroles by/)
  await line(page, /apiserver is no longer overloaded(?! at)/).waitFor()
  await line(page, /overloaded at priority level workload-high: .* came from system:kube-controller-manager/).waitFor()
  await start.getByRole('button', whyButton).click()
  await whyPanel(page).getByText('You flooded').waitFor()
  await page.keyboard.press('Escape')
  await page.getByRole('slider', { name: 'Displayed time' }).fill('7000000')
  const advice = page.getByRole('list', { name: 'Problems' }).getByText('the API is overloaded')
  t.notMatch(await advice.textContent(), /--/)
  await page.keyboard.press('End')
  await line(page, 'You flood').getByRole('button', { name: 'What if not?' }).click()
  await page.getByText(/only in the original: control-0\/apiserver became overloaded/).waitFor()
})

t.test('the failed pod of forgotten-pod leads to the forgotten pod and to the restore', options, async t => {
  const page = await openPlayground(t, '#incident=forgotten-pod')
  await line(page, 'The restore removes pod forgotten').waitFor()
  await whyPanel(page).getByText('in use by pod forgotten').waitFor()
  t.match(await whyPanel(page).textContent(), /You restored the store.*The restore removed pod forgotten/)
})

t.test('a fork names each fault that it leaves out, and the step at which it waits', options, async t => {
  const page = await openPlayground(t, '#seed=7&deeds=2000:kill:worker-1:down,4000:kill:worker-2:down&at=6000')
  const leaveOut = (page: Page, text: string) => line(page, text).getByRole('button', { name: 'What if not?' }).click()
  await page.waitForURL(/span=/)
  await leaveOut(page, 'You kill worker-1')
  await page.waitForURL(/other=/)
  await line(page, 'You kill worker-1').waitFor({ state: 'detached' })
  await leaveOut(page, 'You kill worker-2')
  await page
    .getByRole('dialog')
    .getByRole('button', { name: /^Replace/ })
    .click()
  await page.getByRole('button', { name: /^Fork, without “You kill worker-1.*without “You kill worker-2/ }).waitFor()

  const incident = await openPlayground(t, '#incident=dead-webhook')
  await incident.getByText('so they cannot renew their Leases').waitFor()
  await leaveOut(incident, 'You pause')
  await incident.getByText('still at “wait until the controller manager loses its Lease”').waitFor()
})
