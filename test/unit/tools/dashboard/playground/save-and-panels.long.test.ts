// Tests in a real browser that the playground saves a run, and what its panels show after several faults.

import { readFileSync } from 'node:fs'
import t from 'tap'
import { serveSite } from '../../../../../bin/commands/playground/site-server.js'
import { playgroundSite } from '../../../../../bin/commands/playground/static-site.js'
import { readSubmittedExperiment } from '../../../../../lib/tools/chaos/experiment/index.js'
import { formatLink } from '../../../../../lib/tools/dashboard/playground/index.js'
import { openChromium, unlessChromium } from '../browser.js'
import { webManifest } from './fixture-cluster.js'

const timeout = 60_000
const kill = target => ({ action: 'kill', targets: [target], stayDown: true })
const deeds: any[] = [
  { atUs: 450_000, deed: kill('control-0/store') },
  { atUs: 2e6, deed: { action: 'apply', text: webManifest } },
  { atUs: 4e6, deed: kill('worker-1,worker-2') },
  { atUs: 6e6, deed: { action: 'timeout', targets: ['control-1/store'] } },
  { atUs: 6.1e6, deed: { action: 'timeout', targets: ['control-2/store'] } }
]

t.test('a run with several faults in Chromium', { ...unlessChromium, timeout: 3 * timeout }, async t => {
  const { server, url: siteUrl } = await serveSite(playgroundSite(), 0)
  const browser = await openChromium()
  t.teardown(async () => {
    await browser.close()
    server.close()
  })
  const page = await (await browser.newContext({ viewport: { width: 1440, height: 900 } })).newPage()
  page.setDefaultTimeout(timeout)
  const link = formatLink({ seed: 7, deeds, at: { atUs: 64e6 }, view: 'messages' })
  await page.goto(`${siteUrl}#${link}`)
  const moment = page.getByLabel('Displayed time')
  await moment.getByText('64.000 s').waitFor()

  await t.test('is saved as an experiment, with a notice of what the file lacks', async t => {
    const download = page.waitForEvent('download')
    await page.getByRole('button', { name: 'Save as experiment' }).click()
    const { steps } = readSubmittedExperiment({ text: readFileSync(await (await download).path(), 'utf8') })
    const names = steps.filter(({ verb }) => verb !== 'sleep').map(({ name }) => name)
    t.strictSame(names, ['kill-store-leader', 'apply-web', 'kill-worker-1-worker-2'])
    await page.getByText(/Saved playground-7\.yaml.*time out" at 6\.\d s is left out/s).waitFor()
  })

  await t.test('has all its problems in sight', async t => {
    const list = await page.getByRole('list', { name: 'Problems' }).boundingBox()
    const stage = await page.locator('#stage').boundingBox()
    t.ok(list.y + list.height <= stage.y + stage.height + 1, 'the list ends inside the column', { list, stage })
  })

  await t.test('shows the last indexes of the killed leader', async t => {
    await page.locator('#stage').getByRole('button', { name: /store/ }).first().click()
    await page.getByRole('heading', { name: 'Before it went down' }).waitFor()
    const commitIndex = await page.locator('#side dl div', { hasText: 'commitIndex' }).locator('dd').textContent()
    t.ok(Number(commitIndex) > 10, 'the entries of the cluster’s start are committed')
  })

  await t.test('moves to the chain of a question', async () => {
    await page.locator('.story li', { hasText: 'NotReady' }).getByRole('button', { name: 'Why', exact: true }).click()
    await moment.getByText(/^5\d\.\d+ s$/).waitFor()
  })

  await t.test('does not colour a successful scheduling', async t => {
    await page.getByRole('tab', { name: 'Scheduling' }).click()
    const outcome = page.locator('.scheduling div', { hasText: 'Bound at' }).last()
    t.equal(await outcome.evaluate(element => getComputedStyle(element).backgroundColor), 'rgba(0, 0, 0, 0)')
  })
})
