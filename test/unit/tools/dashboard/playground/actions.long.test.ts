// Tests in a browser that the playground's actions do what their buttons say, and that it reports them truly.

import t from 'tap'
import { serveSite } from '../../../../../bin/commands/playground/site-server.js'
import { playgroundSite } from '../../../../../bin/commands/playground/static-site.js'
import { formatLink } from '../../../../../lib/tools/dashboard/playground/index.js'
import { until } from '../../../../e2e/cli-cluster-harness.js'
import { openChromium, unlessChromium } from '../browser.js'
import { Tab, timeoutMs } from '../tab.js'
import { webManifest } from './fixture-cluster.js'

const options = { ...unlessChromium, timeout: 15 * timeoutMs }
const configMap = (name, data) => JSON.stringify({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name }, data })
const applyWeb = { atUs: 1e6, deed: { action: 'apply', text: webManifest } }

t.setTimeout(options.timeout)

t.test('the playground', options, async t => {
  const { server, url } = await serveSite(playgroundSite(), 0)
  const browser = await openChromium()
  t.teardown(async () => {
    await browser.close()
    server.close()
  })
  /** The run is paused at its 6th second. */
  const openRun = async (t, deeds, link = {}): Promise<Tab> => {
    const tab = await Tab.open(
      t,
      `${url}#${formatLink({ seed: 7, deeds, at: { atUs: 6e6 }, view: 'objects', ...link })}`,
      { browser }
    )
    await tab.page.getByLabel('Displayed time').getByText('6.000 s').waitFor()
    return tab
  }

  await t.test('objects', options, async t => testObjects(t, await openRun(t, [applyWeb])))

  await t.test('faults', options, async t => {
    const faults = [
      { action: 'partition', targets: ['pod/app=web'] },
      { action: 'cut', targets: ['worker-1', 'worker-2'] },
      { action: 'skew', targets: ['worker-1'], byMs: 1000 },
      { action: 'flood', targets: ['apiserver'], request: 'list pods', rate: 5 }
    ]
    await testFaults(t, await openRun(t, [applyWeb, ...faults.map(deed => ({ atUs: 5e6, deed }))]))
  })

  await t.test("a Service's form floods it, and its overloaded pods are marked", options, async t => {
    const labels = { app: 'slow' }
    const containers = [{ name: 'main', image: 'nginx', resources: { limits: { cpu: '100m' } } }]
    const objects = [
      { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'slow', labels }, spec: { containers } },
      {
        apiVersion: 'v1',
        kind: 'Service',
        metadata: { name: 'slow' },
        spec: { selector: labels, ports: [{ port: 80 }] }
      }
    ]
    const text = objects.map(object => JSON.stringify(object)).join('\n---\n')
    const tab = await openRun(t, [{ atUs: 1e6, deed: { action: 'apply', text } }])
    const { page } = tab
    await tab.press('Services')
    await page.getByRole('treeitem').filter({ hasText: 'Service slow' }).click()
    await page.getByText('Flood it with calls').click()
    t.equal(await page.locator('.details [name=request]').count(), 0)
    await page.locator('.details [name=rate]').fill('140')
    await tab.press('Inject')
    await tab.press('real')
    await page.getByRole('list', { name: 'Problems' }).getByText('It got 140 calls a second').waitFor()
    await page.getByRole('treeitem').filter({ hasText: 'overloaded' }).click()
    await page.locator('.details').getByText('This pod is overloaded').waitFor()
    await tab.show('Faults')
    await page.getByLabel('Fault type').selectOption('flood')
    t.equal(await page.locator('datalist option[value="service/default/slow"]').count(), 1)
  })

  await t.test("an API server's peers count every request of a flood", options, async t => {
    const flood = { action: 'flood', targets: ['apiserver'], request: 'get namespaces/default', rate: 5000 }
    const { page } = await openRun(t, [{ atUs: 1e6, deed: flood }], { spanUs: 4e6 })
    await page
      .locator('#stage')
      .getByRole('button', { name: /apiserver/ })
      .click()
    const counts = await page.getByRole('list', { name: 'Peers' }).locator('li', { hasText: 'flood' }).textContent()
    const [, received] = /([\d,]+) ←/.exec(counts)
    t.ok(Math.abs(Number(received.replace(',', '')) - 20_000) < 400, counts)
  })

  await t.test('a problem of the API shows its error', options, async t => {
    const { page } = await Tab.open(t, `${url}#incident=dead-aggregated-api-fixed`, { browser })
    await page.getByTitle('Go to this moment').waitFor()
    const problems = page.getByRole('list', { name: 'Problems' })
    await problems.getByText(/custom\.metrics\.k8s\.io\/v1beta1: service unavailable/).waitFor()
    t.match(await problems.innerText(), /has failed requests with 503 in the last few seconds/)
  })

  await t.test('an incident leaves room for its objects on a phone', options, async t => {
    const viewport = { width: 390, height: 664 }
    const { page } = await Tab.open(t, `${url}#incident=statefulset-on-dead-node`, {
      browser,
      viewport,
      isMobile: true
    })
    await page.locator('#side .why').waitFor()
    const view = await page.locator('#view').boundingBox()
    const tabs = await page.getByRole('tablist').boundingBox()
    t.ok(view.height > 300, 'the view has a usable height')
    t.equal(await page.locator('#page').evaluate(({ scrollTop }) => scrollTop), 0, 'the question is in sight')
    t.ok(tabs.height > 40 && tabs.y + tabs.height <= viewport.height + 1, 'the tabs are in sight')
  })
})

const focusedText = (tab: Tab) => tab.page.locator(':focus').textContent()

async function testObjects(t, tab: Tab): Promise<void> {
  const { page } = tab
  const result = (text: string) => page.locator('.editor .result', { hasText: text }).waitFor()

  await t.test('a manifest that is applied in a pause gets its real result', options, async () => {
    await tab.apply('a: [1')
    await result('This takes effect when you resume time')
    await tab.press('real')
    await result('did not find expected')
  })

  await t.test('Edit takes the focus, and returns it to its button', options, async t => {
    await tab.apply(configMap('settings', { version: 'old' }))
    await result('ConfigMap settings was applied')
    await tab.select('ConfigMap settings')
    await tab.button('Edit').press('Enter')
    await page.locator('.draft textarea:focus').waitFor()
    await tab.replace('old', 'edited')
    await page.keyboard.press('Control+Enter')
    await tab.see('ConfigMap settings was edited.')
    await tab.editor.waitFor({ state: 'detached' })
    t.equal(await focusedText(tab), 'Edit')
  })

  await t.test('Recreate asks before it overwrites an object that has come back', options, async t => {
    await tab.press('Delete')
    await tab.press('Yes, delete it')
    await tab.press('Recreate')
    await tab.editor.waitFor()
    await tab.apply(configMap('settings', { version: 'newer' }))
    await tab.button('Edit').waitFor()
    await page.locator('.draft').getByRole('button', { name: 'Apply' }).click()
    await tab.see('ConfigMap settings exists again')
    t.match(await page.locator('.details pre').textContent(), /version: newer/)
    await tab.press('Overwrite')
    await page.locator('.details pre', { hasText: 'version: edited' }).waitFor({ state: 'attached' })
  })

  await t.test('a scaling that waits for the end of an outage is saved as pending', options, async () => {
    await tab.press('pause')
    await page
      .locator('#stage')
      .getByRole('button', { name: /apiserver/ })
      .click()
    await tab.press('Pause')
    await tab.button('Resume').waitFor()
    await tab.select('Deployment web')
    await tab.scale(2)
    await tab.see('This takes effect when you resume time')
    await tab.press('Heal all')
    await tab.see('healed everything')
    await tab.press('Save as experiment')
    await tab.see(/to 2" at [\d.]+ s is left out, because it is still pending/)
  })

  await t.test(
    'a run that has outgrown its link says so, and a text that is too large is not cut',
    options,
    async () => {
      await tab.press('real')
      await tab.apply(configMap('large', { text: 'x'.repeat(19_000) }))
      await tab.see('The URL does not have this run.')
      await tab.apply(`${configMap('huge', {})}\n# ${'x '.repeat(140_000)}`)
      await result('the text is too large')
    }
  )
}

async function testFaults(t, tab: Tab): Promise<void> {
  const { page } = tab
  const selectMachine = (name: string) => page.locator('#stage .name', { hasText: name }).click()
  const healInForm = async (kind: string): Promise<void> => {
    const form = page.locator('#side .more-faults')
    await form.locator('summary').click()
    await form.getByLabel('Fault type').selectOption(kind)
    await form.getByRole('button', { name: 'Heal' }).click()
    await tab.see(`ended ${kind}-`)
  }

  await t.test('partitioned pods and their Deployment are marked', options, async t => {
    await tab.see('No status reports a problem, but 4 faults are active.')
    t.equal(await page.locator('.object-line', { hasText: 'fault partition-4' }).count(), 6)
    await page.getByRole('list', { name: 'Problems' }).getByText('the fault partition-4 affects 4 pods').waitFor()
  })

  await t.test("Heal in a fault's form ends only that fault", options, async t => {
    await page
      .locator('#stage')
      .getByRole('button', { name: /apiserver/ })
      .click()
    await healInForm('flood')
    await selectMachine('worker-1')
    await healInForm('skew')
    await tab.show('Faults')
    const ids = page.getByRole('list', { name: 'Active faults' }).locator('b')
    await ids.first().waitFor()
    t.strictSame(await ids.allTextContents(), ['cut-1', 'partition-4'])
  })

  await t.test('a flood accepts the first target that its form suggests', options, async t => {
    const form = page.locator('.new-fault')
    await form.getByLabel('Fault type').selectOption('flood')
    await form.locator('[name=request]').fill('list pods')
    await form.locator('[name=rate]').fill('1')
    const target = await form.locator('datalist option').first().getAttribute('value')
    t.equal(target, 'apiserver')
    await form.locator('[name=word]').fill(target)
    await form.getByRole('button', { name: 'Inject' }).click()
    await tab.press('real')
    await tab.see('flooding control-0/apiserver')
  })

  await t.test('the focus stays among the buttons after Kill', options, async t => {
    await selectMachine('worker-3')
    await page.getByLabel('Keep it down').check()
    await tab.button('Kill').press('Enter')
    await tab.button('Restart').waitFor()
    await until('the panel has the focus', async () => (await page.locator('#side :focus').count()) === 1)
    await page.keyboard.press('Tab')
    t.equal(await focusedText(tab), 'Restart')
  })
}
