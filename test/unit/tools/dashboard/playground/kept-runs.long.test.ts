// Tests in a real browser that the playground discards no action unless the user chooses that, and that it compares and
// saves its runs truthfully.

import { readFileSync } from 'node:fs'
import t from 'tap'
import { serveSite } from '../../../../../bin/commands/playground/site-server.js'
import { playgroundSite } from '../../../../../bin/commands/playground/static-site.js'
import { runInSimulator } from '../../../../../lib/hosts/simulator/node/run-chaos-experiment.js'
import { flattenSteps, readSubmittedExperiment } from '../../../../../lib/tools/chaos/experiment/index.js'
import { formatLink, readLink } from '../../../../../lib/tools/dashboard/playground/index.js'
import { openChromium, unlessChromium } from '../browser.js'
import { webManifest } from './fixture-cluster.js'

const timeout = 60_000
const twoKills = '#seed=7&deeds=2000:kill:worker-1:down,4000:kill:worker-2:down'

t.setTimeout(10 * timeout)

const targetsOf = run => run?.deeds.map(({ deed }) => deed.targets[0])

/** Returns the targets of both runs' actions, as the URL has them. */
function runsIn(page) {
  const link: any = readLink(new URL(page.url()).hash)
  const [original, fork] = link.other?.isFork === false ? [link.other, link] : [link, link.other]
  return { original: targetsOf(original), fork: targetsOf(fork) }
}

const awaitLink = (page, pattern: RegExp) => page.waitForURL(url => pattern.test(url.hash))
const lineOf = (page, node: string) => page.locator('.story li', { hasText: new RegExp(`You .*${node}`) })
const goBackTo = (page, node: string) => lineOf(page, node).getByRole('button').first().click()
const whatIfNot = (page, node: string) => lineOf(page, node).getByRole('button', { name: 'What if not?' })
const question = page => page.getByRole('dialog', { name: 'Replace the fork?' })
const answer = (page, name: string) => question(page).getByRole('button', { name }).click()

async function kill(page, node: string) {
  const machine = page.locator('#stage').getByRole('button', { name: new RegExp(`^${node}`) })
  if ((await machine.first().getAttribute('aria-pressed')) !== 'true') await machine.first().click()
  await page.locator('#side').getByRole('button', { name: 'Kill', exact: true }).click()
}

async function save(page) {
  const download = page.waitForEvent('download')
  await page.getByRole('button', { name: 'Save as experiment' }).click()
  return readSubmittedExperiment({ text: readFileSync(await (await download).path(), 'utf8') })
}

const namesOfSteps = ({ steps }) => flattenSteps(steps).flatMap(({ verb, name }) => (verb === 'sleep' ? [] : name))

t.test('the playground keeps its runs in Chromium', { ...unlessChromium, timeout: 10 * timeout }, async t => {
  const { server, url: siteUrl } = await serveSite(playgroundSite(), 0)
  const browser = await openChromium()
  t.teardown(async () => {
    await browser.close()
    server.close()
  })
  const open = async (t, link: string, awaitsReplay = link !== '') => {
    const context = await browser.newContext({ viewport: { width: 1440, height: 900 } })
    t.teardown(() => context.close())
    const page = await context.newPage()
    page.on('pageerror', error => t.fail(error.message))
    page.setDefaultTimeout(timeout)
    await page.goto(`${siteUrl}${link}`)
    if (awaitsReplay) await awaitLink(page, /span=/)
    return page
  }

  await t.test('an action in the past forks the run after the user has left the tour by a tab', async t => {
    const page = await open(t, '')
    await page.getByRole('button', { name: 'Cut its power' }).waitFor()
    await page.getByRole('tab', { name: 'Objects' }).click()
    await page.getByRole('button', { name: 'real', exact: true }).click()
    await kill(page, 'worker-1')
    await lineOf(page, 'worker-1').waitFor()
    await page.getByRole('slider', { name: 'Displayed time' }).fill('200000')
    await kill(page, 'worker-2')
    await awaitLink(page, /deeds=[\d.]+:kill:worker-2/)
    t.strictSame(runsIn(page), { original: ['worker-1'], fork: ['worker-2'] })
  })

  await t.test('a second fork asks first, and replaces the fork but never the original', async t => {
    const page = await open(t, `${twoKills}&at=6000&view=objects`)
    const original = ['worker-1', 'worker-2']
    await whatIfNot(page, 'worker-1').click()
    await awaitLink(page, /other=/)
    await whatIfNot(page, 'worker-2').click()
    await answer(page, 'Keep the fork')
    await goBackTo(page, 'worker-2')
    await kill(page, 'worker-3')
    await question(page).waitFor()
    await page.keyboard.press('Escape')
    await page.getByText('Nothing was done, because you kept the fork.').waitFor()
    t.strictSame(runsIn(page), { original, fork: ['worker-2'] })

    await whatIfNot(page, 'worker-2').click()
    await answer(page, 'Replace the fork')
    await awaitLink(page, /^(?!.*deeds=)/)
    t.strictSame(runsIn(page), { original, fork: [] })

    await page.getByRole('button', { name: /^Original/ }).click()
    await whatIfNot(page, 'worker-2').click()
    await answer(page, 'Replace the fork')
    await awaitLink(page, /deeds=2000:kill:worker-1:down&/)
    t.strictSame(runsIn(page), { original, fork: ['worker-1'] })
  })

  await t.test('a double click on What if not? forks once', async t => {
    const page = await open(t, `${twoKills}&at=6000&view=objects`)
    await whatIfNot(page, 'worker-2').dblclick()
    await awaitLink(page, /other=/)
    t.strictSame(runsIn(page), { original: ['worker-1', 'worker-2'], fork: ['worker-1'] })
    t.equal(await question(page).count(), 0)
  })

  const reloads = {
    'a reload between two kills': async t => {
      const page = await open(t, `${twoKills}&at=6000&view=objects`)
      await lineOf(page, 'worker-2').waitFor()
      await page.getByRole('slider', { name: 'Displayed time' }).fill('3000000')
      await awaitLink(page, /&at=3000&/)
      await page.reload()
      return page
    },
    'a link that does not say how far its run has got': t => open(t, `${twoKills}&at=3000&view=objects`)
  }
  for (const [title, openBetweenKills] of Object.entries(reloads))
    await t.test(`${title} keeps the later kill, for saving and in the original`, async t => {
      const page = await openBetweenKills(t)
      await page.locator('output').first().getByText('3.000 s').waitFor()
      await page.getByRole('button', { name: 'Back to now' }).waitFor()
      t.strictSame(namesOfSteps(await save(page)), ['kill-worker-1', 'kill-worker-2'])
      await kill(page, 'worker-3')
      await awaitLink(page, /worker-3/)
      t.strictSame(runsIn(page), { original: ['worker-1', 'worker-2'], fork: ['worker-1', 'worker-3'] })
    })

  await t.test('the first difference of two kills is the node that only the original loses', async t => {
    // A fork reaches the link's time even if it is made while the link is still replayed.
    const page = await open(t, `${twoKills}&at=62000&view=objects`, false)
    await whatIfNot(page, 'worker-1').click()
    const difference = page.getByText(/^First difference at/)
    t.match(await difference.textContent(), /only in the original: .* marked worker-1 unreachable/)
  })

  await t.test('a scaling that waited for a heal is saved as an experiment that passes', async t => {
    const apply = { atUs: 1_000_000, deed: { action: 'apply', text: webManifest } }
    const { deeds } = readLink('deeds=3000:kill:control-0:power:down,4000:scale:deployments/default/web:2,7000:heal')
    const page = await open(t, `#${formatLink({ seed: 7, deeds: [apply, ...deeds], at: { atUs: 20_000_000 } })}`)
    const experiment = await save(page)
    t.strictSame(namesOfSteps(experiment), ['apply-web', 'kill-control-0', 'scale-web', 'heal-all'])
    t.hasStrict(await runInSimulator(experiment, { seed: 7 }), { result: 'passed' })
  })

  await t.test('the browser asks before a reload loses actions that no link can hold', async t => {
    const page = await open(t, '#seed=7&at=2000&view=objects')
    await page.getByRole('button', { name: 'Start with an example…' }).click()
    const configMap = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'a' }, data: { a: 'x'.repeat(20_000) } }
    await page.locator('#side textarea').fill(JSON.stringify(configMap))
    await page.locator('#side').getByRole('button', { name: 'Apply', exact: true }).click()
    await page.getByRole('button', { name: 'real', exact: true }).click()
    await page.locator('.story li', { hasText: 'You ' }).first().waitFor()
    const asked = page.waitForEvent('dialog')
    await page.evaluate(() => void setTimeout(() => location.reload()))
    const dialog = await asked
    t.equal(dialog.type(), 'beforeunload')
    await dialog.dismiss()
  })
})
