// Opens an incident from the playground's first screen in a real browser.

import '../../../long-only.js'
import t from 'tap'
import { playgroundSite, serveSite } from '../../../../bin/commands/playground/static-site.js'
import { incidents } from '../../chaos/incidents.js'
import { openChromium, unlessChromium } from '../browser.js'

t.test(
  'the menu opens an incident at its symptom, and an unknown one is named',
  { ...unlessChromium, timeout: 240_000 },
  async t => {
    const server = await serveSite(playgroundSite(), 0)
    const browser = await openChromium()
    t.teardown(async () => {
      await browser.close()
      server.close()
    })
    const page = await browser.newPage()
    page.setDefaultTimeout(120_000)
    const url = `http://127.0.0.1:${server.address().port}/`
    await page.goto(url)
    const { link } = incidents.find(({ name }) => name === 'dead-webhook')
    await page.getByLabel('Incidents').selectOption(link)
    await page.getByText('so they cannot renew their Leases').waitFor()
    t.equal(page.url(), url + link)
    await page
      .getByText(/webhook policy.example.com rejects/)
      .first()
      .waitFor()
    await page.goto(`${url}#incident=unknown`)
    await page.getByText('has no incident "unknown"').waitFor()
  }
)
