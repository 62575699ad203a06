// Tests the Why buttons in a real browser, with the trace of a simulated cluster and text that contains HTML markup.

import t from 'tap'
import { formatTraceLine, traceVersion } from '../../../../lib/runtime/trace/index.js'
import { Playground } from '../../../../lib/tools/dashboard/playground/index.js'
import { second } from '../../observability/history/trace-record-builders.js'
import { openTrace, unlessChromium } from './browser.js'
import { playgroundActors, webManifest } from './playground/fixture-cluster.js'

const timeout = 60_000
const markup = '<img src=x onerror=alert(1)>'

function recordTrace(): string {
  const records: any[] = [{ what: 'trace', version: traceVersion, source: 'simulator', title: 'why', beganMs: 0 }]
  const playground = new Playground({ cast: playgroundActors, seed: 7, record: record => records.push(record) })
  playground.run(second)
  playground.perform({ action: 'apply', text: webManifest })
  playground.run(2 * second)
  playground.perform({ action: 'kill', targets: ['worker-1'], stayDown: true })
  playground.run(62 * second)
  const lines = records.filter(({ what }) => what !== 'detail').map(formatTraceLine)
  return lines.join('').replaceAll('its Lease was', markup)
}

t.test(
  'a sentence and an object show their recorded causes in Chromium',
  { ...unlessChromium, timeout: 3 * timeout },
  async t => {
    const { page, pageErrors } = await openTrace(t, recordTrace(), timeout)
    const panel = page.getByRole('region', { name: 'Why' })
    const sentence = (text: string) => page.locator('.story li', { hasText: text })
    const why = { name: 'Why', exact: true }

    await sentence('stores start').getByRole('button', why).click()
    await panel.getByText('The record has no cause for this.').waitFor()
    await sentence('worker-1 is NotReady').getByRole('button', why).click()
    await panel.getByText('You killed worker-1.').waitFor()
    await panel.getByText(markup).waitFor()
    await page.keyboard.press('Escape')
    await panel.waitFor({ state: 'detached' })

    await page.getByRole('tab', { name: 'Objects' }).click()
    await page.getByRole('button', { name: 'Nodes', exact: true }).click()
    await page.locator('#view').getByText('worker-1').first().click()
    await page.locator('.details').getByRole('button', why).click()
    await panel.getByText('You killed worker-1.').waitFor()
    await sentence('You apply objects').getByRole('button').first().click()
    await panel.getByText('You killed worker-1.').waitFor({ state: 'detached' })
    t.pass('an object is explained as of the displayed moment')

    await page.keyboard.press('End')
    await panel.getByRole('button', { name: /You killed worker-1/ }).click()
    await panel.getByRole('button', { name: 'Return there' }).waitFor()
    await panel.getByText(markup).waitFor()
    t.equal(
      await page.getByRole('tab', { name: 'Messages' }).getAttribute('aria-selected'),
      'true',
      'a step opens its messages'
    )
    t.strictSame(pageErrors, [])
  }
)
