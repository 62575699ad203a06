// Tests in a browser that the dashboard and the playground change objects as kubectl does, and act once for a click.

import t, { type Test } from 'tap'
import { serveSite } from '../../bin/commands/playground/site-server.js'
import { playgroundSite } from '../../bin/commands/playground/static-site.js'
import { unlessChromium } from '../unit/tools/dashboard/browser.js'
import { Tab, timeoutMs } from '../unit/tools/dashboard/tab.js'
import { portStart, TestCluster, until } from './cli-cluster-harness.js'

const options = { ...unlessChromium, timeout: 10 * timeoutMs }
const manifests = `apiVersion: v1
kind: Secret
metadata: { name: two-keys, finalizers: [example.com/keep] }
stringData: { first: one, second: private-value }
`
const secretValue = btoa('private-value')

t.setTimeout(2 * options.timeout)

async function testEditors(t: Test, tab: Tab): Promise<void> {
  const { page } = tab
  await t.test('typed manifests survive Escape and an example, and other panels open above them', options, async t => {
    const text = page.getByLabel('YAML or JSON')
    await tab.press('Apply…')
    await text.fill(manifests)
    await text.press('Escape')
    await tab.press('Apply…')
    await tab.press('Deployment')
    t.ok((await text.inputValue()).startsWith(`${manifests}---\napiVersion: apps/v1`))
    await tab.press('Apply')
    await tab.see('Secret two-keys, Deployment web were applied.')
    await tab.select('Deployment web')
    await page.locator('.details').getByRole('button', { name: 'Why', exact: true }).click()
    await page.locator('#side > .why:first-child').waitFor()
    await page.locator('#stage .name', { hasText: 'worker-1' }).click()
    const top = await page.locator('#side h2', { hasText: 'worker-1' }).boundingBox()
    t.ok(top !== null && top.y > 0 && top.y < 200, 'the panel of the node is in view')
    for (let panels = 0; panels < 3; panels++) await page.keyboard.press('Escape')
  })

  await t.test('an edit removes a key of a Secret, and keeps its other value and its finalizer', options, async t => {
    await tab.select('Secret two-keys')
    await tab.press('Edit')
    await tab.replace(/ *first: .*\n/, '')
    await tab.press('Apply')
    await tab.see('Secret two-keys was edited.')
    await page.locator('.history', { hasText: 'data.first' }).waitFor()
    t.match(await tab.read(), new RegExp(`data:\\n  second: ${secretValue}\\n.*example.com/keep`, 's'))
  })

  await t.test(
    'an edit survives a mistake and Escape, renames a container, and keeps a newer scaling',
    options,
    async t => {
      await tab.select('Deployment web')
      await tab.press('Edit')
      await tab.press('Apply')
      await tab.see('You made no changes.')
      await tab.press('Edit')
      await tab.replace(/(?<= {8})name: web/, 'name: Renamed')
      await tab.press('Apply')
      await tab.see(/Invalid value: "Renamed"/)
      await tab.editor.press('Escape')
      await tab.scaleAndWait(2)
      await tab.press('Edit')
      await tab.replace('Renamed', 'renamed')
      await tab.press('Apply')
      await tab.see('Deployment web was edited.')
      await page.locator('.history', { hasText: 'renamed' }).waitFor()
      const text = await tab.read()
      t.equal(text.match(/image: nginx/g)?.length, 1)
      t.match(text, /^ {2}replicas: 2$.*name: renamed/ms)
    }
  )

  await t.test('an edit asks before it undoes a newer change', options, async () => {
    await tab.press('Edit')
    await tab.replace('replicas: 2', 'replicas: 1')
    await tab.scaleAndWait(3)
    await tab.button('Apply').dblclick()
    await tab.see('Your edit would undo a newer change of spec.replicas.')
    await tab.press('Overwrite')
    await tab.see('1 desired')
  })
}

async function testClicks(t: Test, tab: Tab): Promise<void> {
  const { page } = tab
  await t.test('a double click does not skip the confirmation of Delete, and injects one fault', options, async t => {
    await tab.button('Delete').dblclick()
    t.equal(await tab.button('Yes, delete it').count(), 1)
    await page.getByRole('tab', { name: 'Faults' }).click()
    await page.getByLabel('Fault type').selectOption('api')
    await page.locator('[name=name]').fill('nothing')
    await page.locator('[name=hold]').selectOption('before')
    await tab.button('Inject').dblclick({ delay: 100 })
    await tab.press(/^End api-/)
    await tab.see('No faults or rules are active.')
    await page.getByRole('tab', { name: 'Objects' }).click()
  })

  await t.test('a search under Workloads finds no APIService', options, async () => {
    await tab.press('Workloads')
    await tab.search('api')
    await tab.see('0 found')
    await tab.press('Show matches of all kinds')
    await tab.see('APIService')
  })

  await t.test('a scaling succeeds while the first API server is cut off', options, async () => {
    await page.locator('#stage .name', { hasText: 'control-0' }).click()
    await tab.press('Partition')
    await tab.button('Heal links').waitFor()
    await tab.select('Deployment web')
    await tab.scaleAndWait(4)
    await tab.press('Heal all')
  })
}

t.test('the dashboard of a running cluster', options, async t => {
  const args = [
    '--nodes',
    '1',
    '--apiservers',
    '2',
    '--kubernetes-version',
    'latest',
    '--page-port',
    String(portStart + 5)
  ]
  let cluster = await TestCluster.up({ args })
  t.teardown(async () => {
    await cluster.end()
    cluster.remove()
  })
  const { page: url } = JSON.parse(await cluster.kabukiOk('dashboard', '-o', 'json'))
  const tab = await Tab.open(t, url)
  const { page } = tab
  await testEditors(t, tab)
  await testClicks(t, tab)

  await t.test('the trace has no value of the Secret that was edited', options, async t => {
    const trace = await (await fetch(new URL('trace', url))).text()
    t.match(trace, /two-keys/)
    t.notOk(trace.includes(secretValue))
  })

  await t.test('without a quorum, an action and an edit say so', options, async () => {
    for (const index of [1, 2]) await cluster.kabukiOk('chaos', 'kill', `control-${index}/store`, '--stay-down')
    await tab.scale(5)
    await page.locator('.notice .bad', { hasText: /no quorum.*Nothing was changed/ }).waitFor()
    await tab.press('Edit')
    await page.locator('.draft .bad', { hasText: 'no quorum' }).waitFor()
    await tab.press('Heal all')
  })

  await t.test('a page that opens during an advance shows its progress, and can stop it', options, async () => {
    await fetch(new URL('advance/start', url), { method: 'POST', body: JSON.stringify({ advanceMs: 86_400_000 }) })
    await page.reload()
    await page.getByRole('progressbar', { name: 'Progress of the advance' }).waitFor()
    await tab.press('Stop')
    await tab.see('The clock has advanced by')
  })

  await t.test('a stopped cluster is marked until it runs again', options, async t => {
    const banner = page.getByText('The cluster has stopped')
    await page.locator('.object-line.good').first().waitFor()
    await page.clock.install()
    await cluster.end()
    await banner.waitFor()
    await page.clock.fastForward(60_000)
    t.ok(await banner.isVisible())
    t.equal(await page.locator('.object-line.good').count(), 0)
    cluster = await TestCluster.up({ args, dataDir: cluster.dataDir })
    await banner.waitFor({ state: 'detached' })
  })
})

t.test('the playground', options, async t => {
  const { server, url: siteUrl } = await serveSite(playgroundSite(), 0)
  t.teardown(() => server.close())
  const tab = await Tab.open(t, `${siteUrl}#seed=7&apiservers=2&at=2000&view=objects`)
  const { page } = tab
  await page
    .locator('.moment')
    .getByText(/^2\.000/)
    .waitFor()
  await tab.press('real')
  await testEditors(t, tab)

  await t.test('a link repeats the edits', options, async t => {
    const timeOfLinkMs = (): number => Number(/&at=([\d.]+)/.exec(page.url())?.[1])
    const editedMs = 1000 * Number.parseFloat((await page.locator('.moment').textContent()) ?? '')
    await until('the time in the link is after the last edit', async () => timeOfLinkMs() > editedMs)
    await page.reload()
    await tab.select('Deployment web')
    await tab.see('1 desired')
    t.match(await tab.read(), /name: renamed/)
    await tab.press('real')
  })
  await testClicks(t, tab)

  await t.test(
    'an object that does not exist at the displayed time has its kind and name as its title',
    options,
    async () => {
      await tab.select('Node worker-1')
      await page.getByRole('slider', { name: 'Displayed time' }).press('Home')
      await page.locator('.details h2', { hasText: 'Node worker-1' }).waitFor()
    }
  )
})
