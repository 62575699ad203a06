// Tests the Watches view in a real browser, starting from the link in the lesson on watches.

import { readFileSync } from 'node:fs'
import t from 'tap'
import { serveSite } from '../../../../bin/commands/playground/site-server.js'
import { playgroundSite } from '../../../../bin/commands/playground/static-site.js'
import { openChromium, unlessChromium } from './browser.js'

const timeout = 60_000
const [, link] = /'(#[^']*view=watches)'/.exec(readFileSync('docs/lessons/02-watch.md', 'utf8'))

t.test('the fan-out of a write works in Chromium', { ...unlessChromium, timeout: 4 * timeout }, async t => {
  const { server, url: siteUrl } = await serveSite(playgroundSite(), 0)
  const browser = await openChromium()
  t.teardown(async () => {
    await browser.close()
    server.close()
  })
  const page = await (await browser.newContext({ viewport: { width: 1024, height: 768 } })).newPage()
  const pageErrors: string[] = []
  page.on('pageerror', error => pageErrors.push(error.message))
  page.setDefaultTimeout(timeout)
  await page.goto(`${siteUrl}${link}`)
  const click = (name: string | RegExp) => page.getByRole('button', { name, exact: true }).click()
  const waitForTitle = (text: string) => page.locator('.watches h2', { hasText: text }).waitFor()
  const waitForRow = (name: string, text: string) =>
    page.locator('.fan-out .row', { hasText: name }).filter({ hasText: text }).waitFor()
  const waitForTime = (text: string) => page.locator('header output', { hasText: text }).waitFor()

  await t.test("the lesson's link opens on the write that a paused API server lacks", async t => {
    await waitForTime('4.000 s')
    await waitForTitle('You created Service web.')
    await waitForRow('control-2/scheduler', 'behind: its API server is paused')
    await waitForRow('worker-1/kube-proxy', 'got it after')
    t.match(await page.locator('.watches figcaption').textContent(), /the write arrives.*behind/)
  })

  await t.test('slow motion replays the write, and then returns to the same moment', async t => {
    // The page collects the summaries itself, because each is shown for only a moment.
    await page.evaluate(`{
      const summary = document.querySelector('.watches .summary')
      globalThis.summaries = new Set()
      const options = { characterData: true, childList: true, subtree: true }
      new MutationObserver(() => summaries.add(summary.textContent)).observe(summary, options)
    }`)
    await click(/Play in slow motion/)
    await page.waitForFunction(() => globalThis.summaries.size > 1)
    await page.getByRole('button', { name: /Play in slow motion/ }).waitFor()
    await waitForTime('4.000 s')
    const summaries: string[] = await page.evaluate('[...summaries]')
    t.match(summaries[0], '7 do not have it yet')
    t.match(summaries.at(-1), '7 have it and 1 is behind')
  })

  await t.test('the API server catches up after the pause is healed', async () => {
    await click('Heal all')
    await click('real')
    await waitForRow('control-2/scheduler', 'its API server was paused')
    await click('pause')
  })

  await t.test('a click moves on to an effect, back to its cause, or to any other write', async t => {
    await click(/^created EndpointSlice/)
    await waitForTitle('endpointslice-controller created EndpointSlice')
    await click(/Its cause/)
    await waitForTitle('You created Service web.')
    const picker = page.getByLabel('The write to follow')
    await picker.focus()
    const option = picker.locator('option', { hasText: 'created Endpoints web' })
    await picker.selectOption(await option.getAttribute('value'))
    await waitForTitle('created Endpoints web')
    t.notMatch(await picker.textContent(), 'Lease')
  })

  await t.test("an object's details lead to its last write", async t => {
    await page.getByRole('tab', { name: 'Objects' }).click()
    await page.getByRole('button', { name: 'All', exact: true }).click()
    await page.getByRole('searchbox').fill('EndpointSlice web')
    await page.getByRole('treeitem').first().click()
    await click('Who saw its last write?')
    await waitForTitle('EndpointSlice web-')
    t.match(await page.getByLabel('The write to follow').inputValue(), 'default/web', 'the write stays chosen')
  })
  t.strictSame(pageErrors, [])
})
