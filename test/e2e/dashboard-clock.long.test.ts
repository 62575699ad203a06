// Tests the control that advances the clock, and the times that the page then shows, in a real browser.

import type { Page } from 'playwright-core'
import t, { type Test } from 'tap'
import { serveSite } from '../../bin/commands/playground/site-server.js'
import { playgroundSite } from '../../bin/commands/playground/static-site.js'
import { openChromium, unlessChromium } from '../unit/tools/dashboard/browser.js'
import { TestCluster } from './cli-cluster-harness.js'

const timeoutMs = 120_000
const options = { ...unlessChromium, timeout: 3 * timeoutMs }

async function openPage(t: Test, url: string): Promise<Page> {
  const browser = await openChromium()
  t.teardown(() => browser.close())
  const page = await browser.newPage()
  page.setDefaultTimeout(timeoutMs)
  page.on('pageerror', error => t.fail(error.message))
  await page.goto(url)
  return page
}

async function advance(page: Page, label: string): Promise<void> {
  await page.getByLabel('Time to advance by').selectOption({ label })
  await page.getByRole('button', { name: 'Advance', exact: true }).click()
}

t.test('the dashboard advances the clock, and shows the cluster’s times', options, async t => {
  const cluster = await TestCluster.up({ args: ['--nodes', '2'] })
  t.teardown(async () => {
    await cluster.end()
    cluster.remove()
  })
  const { page: url } = JSON.parse(await cluster.kabukiOk('dashboard', '-o', 'json'))
  const page = await openPage(t, url)
  await cluster.kabukiOk('chaos', 'kill', 'worker-1', '--stay-down')
  await advance(page, '6 min')
  await page.getByRole('progressbar', { name: 'Progress of the advance' }).waitFor()
  await page.getByText('The clock has advanced by 6 min.').waitFor()
  await page.locator('.clock-fold').first().waitFor()
  const notReady = page.locator('.story li', {
    hasText: /worker-1 is NotReady ([4-5]\d(\.\d)? s|\d+ min.*) after it died/
  })
  await notReady.waitFor()
  t.pass('the node is NotReady after its grace period')
  await page.reload()
  await notReady.waitFor()
  t.pass('a page that opens later shows the same')

  await page.route('**/advance/start', route => route.fulfill({ status: 409, body: 'it is busy' }), { times: 1 })
  await advance(page, '20 s')
  await page.locator('.notice .bad', { hasText: 'it is busy' }).waitFor()
  t.pass('an error is shown')

  const body = JSON.stringify({ advanceMs: 1000 })
  t.equal((await fetch(new URL('/wrong/advance/start', url), { method: 'POST', body })).status, 401)
})

t.test('the playground lets virtual time pass, and stays paused if it was', options, async t => {
  const { server, url: siteUrl } = await serveSite(playgroundSite(), 0)
  t.teardown(() => server.close())
  const page = await openPage(t, `${siteUrl}#seed=7&at=2000`)
  const displayedTime = page.locator('.moment')
  await displayedTime.getByText(/^2\.000/).waitFor()
  await advance(page, '20 s')
  await page.getByText('The clock has advanced by 20 s.').waitFor()
  await page.locator('.fold-label', { hasText: '+20 s' }).waitFor()
  t.match(await displayedTime.textContent(), /^22\.00/)
})
