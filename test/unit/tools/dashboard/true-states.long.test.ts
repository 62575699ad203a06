// Checks in a real browser that the views give true states and times, and that a phone can read them.

import t from 'tap'
import { serveSite } from '../../../../bin/commands/playground/site-server.js'
import { playgroundSite } from '../../../../bin/commands/playground/static-site.js'
import { openChromium, unlessChromium } from './browser.js'

const options = { ...unlessChromium, timeout: 240_000 }
const phone = { viewport: { width: 390, height: 800 }, isMobile: true }
const desktop = { viewport: { width: 1280, height: 800 } }

async function openLink(t, link, device = desktop) {
  const { server, url: siteUrl } = await serveSite(playgroundSite(), 0)
  const browser = await openChromium()
  t.teardown(async () => {
    await browser.close()
    server.close()
  })
  const page = await browser.newPage(device)
  page.setDefaultTimeout(60_000)
  await page.goto(`${siteUrl}${link}`)
  return page
}

const apply = manifest => `apply:${encodeURIComponent(JSON.stringify(manifest))}`
const pod = {
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: 'web' },
  spec: { nodeName: 'worker-1', containers: [{ name: 'main', image: 'nginx' }] }
}

t.test(
  "a pod of a cut-off node is not starting, and its eviction has a time in the page's format",
  options,
  async t => {
    const page = await openLink(t, `#seed=7&deeds=1000:${apply(pod)},5000:cut:worker-1&at=70000&view=objects`)
    await page.getByTitle('pods/default/web: not ready').click()
    await page
      .getByRole('button', { name: 'Why', exact: true })
      .and(page.getByTitle(/^Show what led/))
      .click()
    t.match(await page.getByText('evicts the pod at').textContent(), /at 3\d\d s, when/)
  }
)

t.test('the card of an election counts from the death of the last leader', options, async t => {
  const page = await openLink(t, '#seed=7&deeds=2000:kill:store%3Aleader:power&at=6000&view=raft')
  const card = page.locator('.campaigns > article', { hasText: 'without a leader' })
  t.match(await card.textContent(), /after (\d(\.\d)? s|\d{3} ms) without a leader\. The vote took [\d.]+ ms/)
})

t.test('a phone shows an API server that is behind, without overlapping labels', options, async t => {
  const link = '#seed=7&apiservers=3&deeds=2000:cut:control-2&at=20000&view=watches'
  const page = await openLink(t, link, phone)
  await page.locator('.watches .summary', { hasText: 'The API server on control-2 is behind.' }).waitFor()
  const boxes = await page
    .locator('.fan-out .axis-title, .fan-out .axis span:visible')
    .evaluateAll(labels => labels.map(label => label.getBoundingClientRect().toJSON()))
  t.ok(boxes.length > 2)
  for (const [index, { left }] of boxes.entries()) t.ok(left >= (boxes[index - 1]?.right ?? 0), 'a label has room')
  const rights = await page
    .locator('.fan-out .what')
    .evaluateAll(cells => cells.map(cell => cell.getBoundingClientRect().right))
  t.ok(Math.max(boxes.at(-1).right, ...rights) <= phone.viewport.width, 'nothing needs scrolling')
})

t.test('the label of an advance stays clear of the marks on a phone', options, async t => {
  const page = await openLink(t, '#seed=7&at=2000', phone)
  await page
    .locator('.moment')
    .getByText(/^2\.000/)
    .waitFor()
  await page.locator('.advance select').selectOption({ label: '20 s' })
  await page.getByRole('button', { name: 'Advance', exact: true }).click()
  const label = page.locator('.fold-label span', { hasText: '+20 s' })
  await label.waitFor()
  const { y, height } = await label.boundingBox()
  const marks = await page.locator('.strip svg').boundingBox()
  t.ok(y + height <= marks.y + 1)
})
