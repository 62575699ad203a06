// Opens incidents and forks runs in a real browser.

import t from 'tap'
import { serveSite } from '../../../../../bin/commands/playground/site-server.js'
import { playgroundSite } from '../../../../../bin/commands/playground/static-site.js'
import { prepareRun } from '../../../../../bin/commands/playground/study-run.js'
import { testdir } from '../../../../support/testdir.js'
import { incidents } from '../../chaos/incidents.js'
import { openChromium, unlessChromium } from '../browser.js'

const options = { ...unlessChromium, timeout: 360_000 }

async function openPage(t, site = playgroundSite()) {
  const { server, url: siteUrl } = await serveSite(site, 0)
  const browser = await openChromium()
  t.teardown(async () => {
    await browser.close()
    server.close()
  })
  const page = await browser.newPage({ viewport: { width: 1440, height: 900 } })
  const errors = []
  page.on('pageerror', error => errors.push(error.message))
  page.setDefaultTimeout(120_000)
  return { page, errors, url: siteUrl }
}

const button = (page, name, others = {}) => page.getByRole('button', { name, ...others })
const awaitLink = (page, pattern) =>
  page.waitForFunction(source => new RegExp(source).test(location.hash), pattern.source)

t.test('the menu opens an incident at its symptom, with its faults to leave out and its twin', options, async t => {
  const { page, errors, url } = await openPage(t)
  await page.goto(url)
  const { link } = incidents.find(({ name }) => name === 'dead-webhook')
  await page.getByLabel('Incidents').selectOption(link)
  await page.getByText('so they cannot renew their Leases').waitFor()
  const symptom = page.getByRole('list', { name: 'Problems' }).getByText('controller-manager has no leader')
  await symptom.waitFor()
  t.notMatch(await page.getByRole('list', { name: 'Problems' }).textContent(), /kubectl/)

  await button(page, 'What if not?').click()
  await page.getByText(/only in the original: .*could not call the webhook/).waitFor()
  await page.getByText('Everything is healthy.', { exact: true }).waitFor()
  await awaitLink(page, /^#incident=dead-webhook&without=3&.*other=none/)
  await button(page, /^Original, with “You pause pod/).click()
  await symptom.waitFor()
  await button(page, /^Fork, without/).click()
  await button(page, 'Explain the first difference').click()
  await page.getByRole('region', { name: 'Why' }).getByText('You paused pod').waitFor()
  await button(page, /^Original/, { pressed: true }).waitFor()

  await page.getByRole('link', { name: 'Open it with the fix' }).click()
  await page.getByText('Only changes of those two kinds fail').waitFor()
  await page.getByRole('link', { name: 'Open it without the fix' }).waitFor()
  await page.goto(`${url}#incident=unknown`)
  await page.getByText('has no incident "unknown"').waitFor()
  t.strictSame(errors, [])
})

/** What each incident shows outside its banner when it opens. */
const symptoms = {
  'dead-aggregated-api': 'The Namespace stays Terminating',
  'dead-webhook': 'controller-manager has no leader',
  'flapping-link': 'There is no leader',
  'forgotten-pod': 'OutOfcpu',
  'kubelet-gets-old-list': 'had listed it from a stale cache',
  'liveness-cascade': 'CrashLoopBackOff',
  'nodes-lose-control-plane': 'left the Service without a ready endpoint',
  'out-of-cpu-storm': 'OutOfcpu',
  'priority-cascade': 'has no node',
  'slow-store-costs-lease': 'controller-manager has no leader',
  'slow-store-disk': 'is the leader of term 2',
  'statefulset-on-dead-node': "stays Terminating until worker-1's kubelet confirms",
  'store-out-of-space': 'has raised the alarm NOSPACE'
}

const isOnScreen = element => {
  const { left, top, width, height } = element.getBoundingClientRect()
  return element.contains(document.elementFromPoint(left + width / 2, top + height / 2))
}

t.test('each incident opens on its symptom, and its twin runs', { ...options, timeout: 900_000 }, async t => {
  const { page, errors, url } = await openPage(t)
  for (const { name, link } of incidents.filter(({ link }) => link !== undefined)) {
    await page.goto('about:blank')
    await page.goto(url + link)
    await button(page, /, symptom: /).waitFor()
    const symptom = page.getByText(symptoms[name]).and(page.locator(':not(.experiment-banner *)')).first()
    await page.waitForFunction(isOnScreen, await symptom.elementHandle())
    await page.getByRole('link', { name: 'Open it with the fix' }).click()
    await button(page, /, outcome: /).waitFor()
    t.pass(name)
  }
  t.strictSame(errors, [])
})

t.test('the banner stops stating the symptom once the user has acted', options, async t => {
  const { page, errors, url } = await openPage(t)
  await page.goto(`${url}#incident=nodes-lose-control-plane`)
  await page.getByRole('region', { name: 'Why' }).waitFor()
  await button(page, 'Heal all').click()
  await button(page, '10×').click()
  await button(page, /^Back to the symptom at /).waitFor()
  t.notMatch(await page.getByRole('region', { name: 'Experiment' }).textContent(), /no backend|no ready address/)
  t.strictSame(errors, [])
})

t.test('acting in the past forks the run, a link holds both, and a new fork replaces the other', options, async t => {
  const { page, errors, url } = await openPage(t)
  const sentence = text => page.getByRole('region', { name: 'What happened' }).getByRole('button', { name: text })
  await page.goto(`${url}#seed=7&deeds=1000:cut:worker-1,9000:kill:worker-2&at=62000&view=objects`)
  await awaitLink(page, /span=/)
  await sentence(/^1\.000 s\s*You/).click()
  await button(page, 'Heal all').click()
  await button(page, /^Fork, with “You heal/, { pressed: true }).waitFor()
  await page.getByText(/^Nothing important differs up to 1\.000 s/).waitFor()
  await button(page, '10×').click()
  await page.getByText(/only in the original: .*worker-1/).waitFor()
  await page.waitForFunction(() => Number(/other-until=([\d.]+)/.exec(location.hash)?.[1]) > 63_000)
  await button(page, /^Original/).click()
  await awaitLink(
    page,
    /deeds=1000:cut:worker-1,9000:kill:worker-2&.*other=1000:cut:worker-1,1000:heal&.*shown=original/
  )
  const difference = await page.getByRole('region', { name: 'First difference' }).textContent()

  await page.reload()
  await page.getByText(/only in the original/).waitFor()
  t.equal(await page.getByRole('region', { name: 'First difference' }).textContent(), difference)
  await button(page, /^Original, without “You heal/, { pressed: true }).waitFor()

  await button(page, 'What if not?').first().click()
  await button(page, 'Replace the fork').click()
  await awaitLink(page, /deeds=1000:cut:worker-1&.*other=1000:cut:worker-1,9000:kill:worker-2&/)
  await button(page, 'Close the original').click()
  await awaitLink(page, /^#seed=7&deeds=1000:cut:worker-1&at=/)
  t.strictSame(errors, [])
})

t.test('a run of a study opens at its first fault, and shows the timers of the store', options, async t => {
  const study = `question: Who leads next?
cluster: { nodes: 0 }
vary: { cluster.stores: [3, 5] }
steps: [{ fault: { action: kill, targets: [store:leader], power: true } }, { wait: 5s }]
`
  const run = await prepareRun(`${testdir(t, { 'study.yaml': study })}/study.yaml`, { variant: 2, seed: 5 })
  const site = new Map([...playgroundSite(), ['experiment.json', { text: JSON.stringify(run) }]])
  const { page, errors, url } = await openPage(t, site)
  await page.goto(`${url}#experiment=${encodeURIComponent(run.name)}&view=raft`)
  await button(page, 'Back to now').waitFor()
  await page
    .getByText(/times out in/)
    .nth(3)
    .waitFor()
  await button(page, 'What if not?').click()
  await page.getByText(/only in the original/).waitFor()
  await page.goto(`${url}#experiment=another`)
  await page.getByText('which this playground does not have').waitFor()
  t.strictSame(errors, [])
})
