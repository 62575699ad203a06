// Tests the playground in a real browser. It must produce the same runs as Node, accept faults from the user, and
// restore a view from a link.

import { readFileSync } from 'node:fs'
import type { Socket } from 'node:net'
import type { BrowserContextOptions, Page } from 'playwright-core'
import t, { type Test } from 'tap'
import { serveSite } from '../../../../../bin/commands/playground/site-server.js'
import { playgroundSite } from '../../../../../bin/commands/playground/static-site.js'
import { systemSite } from '../../../../../bin/commands/playground/user-actors-site.js'
import { runSeed as runCluster } from '../../../../../lib/hosts/simulator/node/cluster-seed.js'
import { runInSimulator } from '../../../../../lib/hosts/simulator/node/run-chaos-experiment.js'
import { runSeed as runStore } from '../../../../../lib/hosts/simulator/node/store-seed.js'
import type { TraceRecord } from '../../../../../lib/runtime/trace/index.js'
import { readSubmittedExperiment } from '../../../../../lib/tools/chaos/experiment/index.js'
import {
  PlaygroundPlayer,
  type PlaygroundRun,
  playgroundFactory
} from '../../../../../lib/tools/dashboard/playground/index.js'
import { isLong, skipUnlessLong } from '../../../../support/long.js'
import { openChromium, unlessChromium } from '../browser.js'
import { playFromBundle } from './bundle-runner.js'
import { playgroundActors, webManifest } from './fixture-cluster.js'
import { exampleFile, findFailingRun } from './load-example-and-find-failure.js'

const timeout = 120_000
const idleMs = 3_500 // By this time, the dashboard has requested everything that it preloads (see `lazy-view.tsx`).

const textOf = (name: string): string => {
  const content = playgroundSite().get(name)
  if (content === undefined) throw new Error(`${name} is missing`)
  return 'text' in content ? content.text : readFileSync(content.file, 'utf8')
}

/**
 * Runs in the page. It fires the timer that updates the URL after every message from the simulation, the worst moments.
 */
function recordEveryLink(): void {
  const [realSetInterval, onMessage] = [setInterval, Object.getOwnPropertyDescriptor(Worker.prototype, 'onmessage')]
  let updateUrl: (() => void) | undefined
  globalThis.writtenLinks = []
  history.replaceState = (_state, _title, link) => globalThis.writtenLinks.push(link)
  globalThis.setInterval = (callback, ms) => {
    updateUrl ??= callback
    return realSetInterval(callback, ms)
  }
  Object.defineProperty(Worker.prototype, 'onmessage', {
    set(handle) {
      onMessage.set.call(this, event => [handle(event), updateUrl?.()])
    }
  })
}

t.test('index.html lists every chunk that the script imports, so that they load in parallel', async t => {
  const parts = textOf('page.js').match(/(?<=(?:from|import)"\.\/)part-\w+\.js/g) ?? []
  t.ok(parts.length > 0)
  for (const name of parts) t.match(textOf('index.html'), name)
})

/** Runs the unbundled playground up to the run's target time, and returns its records. */
function playFromSource(run: PlaygroundRun): readonly TraceRecord[] {
  const collected: TraceRecord[] = []
  let hasReachedGoal = false
  const listener = {
    ...{ onSpeedChange() {}, onStatus() {}, onActionResult() {} },
    onBatch: (records: readonly TraceRecord[]) => void collected.push(...records),
    onActions: () => {
      hasReachedGoal = true
    }
  }
  const player = new PlaygroundPlayer(playgroundFactory(playgroundActors), run, listener)
  while (!hasReachedGoal) {
    player.advance(0, () => false)
    player.acknowledgeBatch()
  }
  return collected
}

t.test('the browser bundle produces the same records as the source code', async t => {
  const run = {
    seed: 7,
    deeds: [{ atUs: 1_000_000, deed: { action: 'apply', text: webManifest } }],
    at: { atUs: 1_500_000 }
  } as const
  const expected = playFromSource(run)
  const built = await playFromBundle(run, run.at.atUs)
  t.ok(built.length > 1_000, 'the run produced a substantial number of records')
  // Compare record by record, so that a failure shows the first difference.
  const firstDifference = expected.findIndex((record, at) => JSON.stringify(record) !== JSON.stringify(built[at]))
  t.equal(
    firstDifference,
    -1,
    `the source record ${JSON.stringify(expected[firstDifference])} equals the bundle's record ${JSON.stringify(built[firstDifference])}`
  )
  t.equal(built.length, expected.length)
})

t.test('the simulation continues from the prerecorded startup without missing or repeating records', async t => {
  const expected = playFromSource({ seed: 7, deeds: [], at: { atUs: 60_000 } })
  const built = await playFromBundle({ seed: 7, deeds: [] }, 60_000, 30)
  t.ok(expected.length > 50, 'the run extends beyond the election')
  t.equal(JSON.stringify(built.slice(0, expected.length)), JSON.stringify(expected))
})

const phone = { viewport: { width: 390, height: 740 }, hasTouch: true, reducedMotion: 'reduce' } as const

/**
 * Runs in the browser. It advances each frame by the maximum time that the dashboard allows, so a minute of the tour
 * takes seconds.
 */
function speedUpFrames(): void {
  const request = requestAnimationFrame
  let aheadMs = 0
  globalThis.requestAnimationFrame = frame =>
    request(nowMs => {
      aheadMs += 100
      frame(nowMs + aheadMs)
    })
}

/** Returns the labels of the store members in the Raft ring. */
const membersOn = (page: Page): Promise<string[]> =>
  page.locator('.seat button').evaluateAll(all => all.map(({ ariaLabel }) => String(ariaLabel).replace(/:.*/, '')))

t.test('the playground works in Chromium', { ...unlessChromium }, async t => {
  const folder = playgroundSite()
  const { server, url: address } = await serveSite(folder, 0)
  const browser = await openChromium()
  t.teardown(async () => {
    await browser.close()
    server.close()
  })
  const open = async (
    t: Test,
    link: string,
    at = address,
    options: BrowserContextOptions = {},
    initScript?: () => void
  ) => {
    // Each test gets its own context, so that no state is shared. It must be closed, because an open page keeps
    // simulating.
    const context = await browser.newContext({ viewport: { width: 1280, height: 800 }, ...options })
    t.teardown(() => context.close())
    await context.addInitScript(speedUpFrames)
    if (initScript !== undefined) await context.addInitScript(initScript)
    const page = await context.newPage()
    const errors: string[] = []
    page.on('pageerror', error => errors.push(error.message))
    page.on('console', message => message.type() === 'error' && errors.push(message.text()))
    page.setDefaultTimeout(timeout)
    const loaded: string[] = []
    context.on('request', request => loaded.push(request.url()))
    await page.goto(at + link)
    return { page, faults: errors, loaded }
  }

  await t.test('the tour starts with under 385 kB loaded, and the first click loads the cluster', async t => {
    const fetched: string[] = []
    const sockets = new Set<Socket>()
    server.on('request', ({ url = '', socket }) => {
      fetched.push(url.slice(url.lastIndexOf('/')))
      sockets.add(socket)
    })
    const { page, faults: errors } = await open(t, '')
    const tourButton = (name: string) => page.getByRole('region', { name: 'Tour' }).getByRole('button', { name })
    await Promise.all([tourButton('Cut its power').waitFor(), page.waitForTimeout(idleMs)])
    await page.waitForLoadState('networkidle')
    // This includes headers and the requests of workers.
    const bytes = [...sockets].reduce((sum, { bytesWritten }) => sum + bytesWritten, 0)
    t.ok(
      bytes < 385_000,
      `the initial load is under 385 kB (${Math.round(bytes / 1000)} kB in ${fetched.length} requests)`
    )
    t.notOk(fetched.includes('/schemas.json'), "the cluster's schemas are not loaded yet")
    await tourButton('Cut its power').click()
    await page.waitForFunction(() => location.hash.includes('deeds='))
    t.ok(fetched.includes('/schemas.json'))
    t.strictSame(errors, [])
  })

  // The `kubernetes` workload simulates a whole cluster, which takes half a minute.
  for (const workload of ['kv', ...(isLong ? ['kubernetes'] : [])])
    await t.test(`seed 7 of ${workload} has the same trace hash as in Node`, async t => {
      const { page, faults: errors } = await open(t, `#sim=${workload}:7`)
      await page.waitForFunction(() => document.documentElement.dataset.traceHash)
      const { traceHash } = (workload === 'kv' ? runStore : runCluster)(7, { workload, options: {} })
      t.equal(await page.evaluate(() => document.documentElement.dataset.traceHash), traceHash)
      t.strictSame(errors, [])
    })

  await t.test(
    'the tour shows an election and a split vote, and its link reproduces them in another session',
    async t => {
      const { page, faults: errors } = await open(t, '')
      const tourButton = (name: string) => page.getByRole('region', { name: 'Tour' }).getByRole('button', { name })
      await tourButton('Cut its power').click()
      await tourButton('Go back and try').waitFor()
      t.match((await membersOn(page)).join('; '), /^control-0, down, term 1; (?=.*leader, term 2).*follower, term 2/)
      await tourButton('Go back and try').press('Enter')
      await tourButton('Expire both timers').click()
      await tourButton('Continue').waitFor()
      t.strictSame(await membersOn(page), [
        'control-0, down, term 1',
        'control-1, candidate, term 2',
        'control-2, candidate, term 2'
      ])
      await tourButton('Continue').click()
      await tourButton('Restart control-0').waitFor()
      t.match((await membersOn(page)).join('; '), /leader, term 3/, 'the next leader is elected in term 3')
      await page.waitForFunction(() =>
        /deeds=[\d.]+:kill:control-0:power:down,[\d.]+:timeout:.+&at=.+&span=/.test(location.hash)
      )
      // The URL is updated once a second. The page's timers fire in order, however busy the machine is.
      await page.evaluate(() => new Promise(resolve => setTimeout(resolve, 1_500)))
      const time = (target: typeof page) => target.locator('output').first().textContent()
      const readMachineList = (target: typeof page) =>
        target.getByRole('navigation', { name: 'Machines' }).textContent()
      const story = (target: typeof page) => target.locator('.story li:not(.later)').allTextContents()
      const [machinesText, expected, { hash }] = [await readMachineList(page), await story(page), new URL(page.url())]

      const other = await open(t, hash, address, {}, recordEveryLink)
      await other.page.waitForFunction(
        text => document.querySelector('output')?.textContent === text,
        await page.locator('output').first().textContent()
      )
      await other.page.waitForTimeout(500)
      t.equal(await time(other.page), await time(page))
      t.equal(await readMachineList(other.page), machinesText)
      t.strictSame(await story(other.page), expected)
      t.strictSame(await membersOn(other.page), await membersOn(page))
      t.strictSame(await other.page.evaluate(() => globalThis.writtenLinks), [], 'opening the link never changes it')
      t.strictSame([...errors, ...other.faults], [])
    }
  )

  await t.test('on a phone, the tour appears below the Raft diagram and stays closed once skipped', async t => {
    const { page, faults: errors } = await open(t, '', address, phone)
    await page.getByRole('button', { name: 'Cut its power' }).waitFor()
    const [ring, tour] = [await page.locator('.ring').boundingBox(), await page.locator('.tour').boundingBox()]
    t.ok(ring.y + ring.height <= tour.y && tour.y + tour.height <= phone.viewport.height)
    await page.getByRole('button', { name: 'Skip' }).tap()
    await page.getByRole('button', { name: 'Step forward' }).waitFor()
    await page.goto(address)
    await page.getByRole('tab', { name: 'Raft' }).tap()
    await page.getByRole('button', { name: 'Take the tour' }).tap()
    await page.getByRole('region', { name: 'Tour' }).waitFor()
    t.strictSame(errors, [])
  })

  await t.test('on a phone with reduced motion, a user can force a timeout and drop the deciding vote', async t => {
    const { page, faults: errors } = await open(
      t,
      '#seed=7&deeds=450:kill:control-0:power:down&at=550&view=raft',
      address,
      phone
    )
    const button = (name: string | RegExp) => page.getByRole('button', { name })
    const sentence = page.getByRole('region', { name: 'Steps' }).locator('[aria-live]')
    const step = async (key: string): Promise<string> => {
      const before = await sentence.textContent()
      await page.keyboard.press(key)
      await page.waitForFunction(
        text => document.querySelector('.raft-steps [aria-live]')?.textContent !== text,
        before
      )
      return String(await sentence.textContent())
    }
    await page.waitForFunction(() => location.hash.includes('span=')) // The run has reached the link's time.
    await button(/^control-1, follower, term 1: time out now/).tap()
    await button(/^control-1, timed out/).waitFor()
    await button('Play').focus()
    const vote = button(/“yes, you have my vote”: drop it/)
    for (let steps = 0; steps < 40 && (await vote.count()) === 0; steps++) await step('ArrowRight')
    const caption = await sentence.textContent()
    t.not(await step('ArrowLeft'), caption)
    t.equal(await step('ArrowRight'), caption, 'stepping back and forward returns to the same step')
    // The other member may still have heard from the leader, so the seed decides who is the candidate by now.
    const beforeDrop = await membersOn(page)
    const candidate = /(control-\d), candidate/.exec(beforeDrop.join('; '))[1]
    await vote.tap()
    await button(/“yes, you have my vote”, lost/).waitFor()
    // The messages that are still in flight arrive first. Their number depends on the seed's trace.
    let next = await step('ArrowRight')
    for (let steps = 0; steps < 10 && !next.includes('expires'); steps++) next = await step('ArrowRight')
    // The seed also decides whose timer expires first.
    const [timedOut] = /control-\d/.exec(next)
    t.match(next, timedOut === candidate ? /'s timer expires again/ : /'s timer expires again|heard of no winner/)
    const roles = { [candidate]: 'candidate', [timedOut]: 'timed out' }
    const stateOf = (member: string): string => `${member}, ${roles[member] ?? 'follower'}, term 2`
    t.strictSame(await membersOn(page), ['control-0, down, term 1', stateOf('control-1'), stateOf('control-2')])
    await button('Play').tap()
    await button(/, leader, term [3-9]/).waitFor()
    t.strictSame(errors, [])
  })

  await t.test('a fault from the catalogue is injected with its options and recorded in the link', async t => {
    const { page, faults: errors } = await open(t, '#seed=7&at=100')
    await page
      .getByRole('navigation', { name: 'Machines' })
      .getByRole('button', { name: /^worker-1/ })
      .first()
      .click()
    await page.getByText('More faults').click()
    await page.getByLabel('Fault type').selectOption('lose')
    await page.locator('.more-faults [name=for]').fill('10s')
    await page.getByRole('button', { name: 'Inject' }).click()
    await page.waitForFunction(() => location.hash.includes('deeds=100:lose:worker-1:share=10%25:for=10s'))
    t.strictSame(errors, [])
  })

  const onlyLong = { skip: skipUnlessLong, timeout: 2 * timeout }

  await t.test(
    'a user can scale and restart a workload and end a fault, and the link replays these actions',
    onlyLong,
    async t => {
      const { page, faults: errors } = await open(t, '#seed=7&at=2000&view=objects')
      const press = (name: string | RegExp) => page.getByRole('button', { name, exact: true }).click()
      await press('Start with an example…')
      await press('Apply')
      await press('real')
      await page.getByRole('treeitem').filter({ hasText: 'Deployment web' }).click()
      await page.keyboard.press('Escape')
      await page.getByRole('spinbutton', { name: 'Replicas' }).fill('2')
      await press('Scale')
      await press('Restart')
      await page.getByText('scaled to zero').waitFor()
      await page.getByRole('tab', { name: 'Faults' }).click()
      await page.getByLabel('Fault type').selectOption('terminate')
      await page.locator('[name=word]').fill('worker-1')
      await press('Inject')
      await page.locator('.notice .bad').waitFor() // The fault is rejected because these nodes have no cloud provider.
      await page.getByLabel('Fault type').selectOption('pause')
      await page.locator('[name=word]').fill('worker-1')
      await press('Inject')
      await press(/^End pause-/)
      await page.getByText('No faults or rules are active.').waitFor()
      await page.waitForFunction(() =>
        /:scale:deployments\/default\/web:2,.+:restart:.+:pause:worker-1,.+:heal:pause-\d/.test(location.hash)
      )
      await press('pause')
      const other = await open(t, new URL(page.url()).hash.replace('view=faults', 'view=objects'))
      await other.page.getByText('scaled to zero').waitFor()
      await other.page.getByRole('treeitem').filter({ hasText: 'Deployment web' }).getByText('2 ready').waitFor()
      t.strictSame([...errors, ...other.faults], [])
    }
  )

  await t.test(
    'a user can choose several schedulers and controller managers, and a link replays their elections',
    onlyLong,
    async t => {
      const { page, faults: errors } = await open(t, '#seed=7&at=100')
      const press = (name: string) => page.getByRole('button', { name, exact: true }).click()
      await page.getByText('Change the control plane').click()
      for (const label of ['API servers', 'Controller managers', 'Schedulers'])
        await page.getByLabel(label).selectOption('2')
      await Promise.all([page.waitForEvent('load'), press('Start a new run')])
      await press('1/4')
      for (const name of [/scheduler, leader/, /controller-manager, leader/]) {
        await page.getByRole('navigation', { name: 'Machines' }).getByRole('button', { name }).click()
        await page.getByLabel('Keep it down').check()
        await press('Kill')
      }
      await press('10×')
      const elections = (target: Page) =>
        target.locator('.story li', { hasText: /becomes leader .* after its predecessor died/ })
      await elections(page).nth(1).waitFor()
      await press('pause')
      await page.evaluate(() => new Promise(resolve => setTimeout(resolve, 1_500))) // The URL is updated once a second.
      const { hash } = new URL(page.url())
      t.match(hash, /^#seed=7&apiservers=2&controller-managers=2&schedulers=2&deeds=/)
      const other = await open(t, hash)
      await elections(other.page).nth(1).waitFor()
      t.strictSame(await elections(other.page).allTextContents(), await elections(page).allTextContents())
      t.strictSame([...errors, ...other.faults], [])
    }
  )

  await t.test('an experiment has the same verdict and trace hash as in Node', onlyLong, async t => {
    const { page, faults: errors } = await open(t, '#seed=7&at=100&view=experiments')
    const file = 'paused-leader.yaml'
    await page.getByLabel('Experiment', { exact: true }).selectOption(file)
    t.ok(await page.getByRole('button', { name: 'Run in this cluster' }).isDisabled())
    await page.getByRole('button', { name: 'Run in the simulator' }).click()
    await page.getByText(/^Passed after/).waitFor()
    const { hash } = await runInSimulator(
      readSubmittedExperiment({ file, text: readFileSync(`examples/chaos/${file}`, 'utf8') }),
      {
        seed: 1
      }
    )
    await page.getByText(`trace ${hash}`).waitFor()
    await page.getByRole('button', { name: 'Open this run' }).click()
    await page.getByRole('button', { name: 'Back to now' }).waitFor()
    await page.getByRole('button', { name: 'Next failure' }).click()
    await page
      .getByRole('region', { name: 'Failed calls' })
      .getByText(/\d+ calls? failed: /)
      .first()
      .waitFor()
    await page.goBack()
    await page.getByText('A cluster in this tab').waitFor()
    t.strictSame(errors, [])
  })

  await t.test(
    'a simulation of a user’s own actors opens at its failure, and can be rewound and given a different fault',
    async t => {
      const file = exampleFile('lock')
      const { failure, link } = await findFailingRun(file)
      const { server: systemServer, url: systemUrl } = await serveSite(await systemSite(file, link), 0)
      t.teardown(() => void systemServer.close())
      const { page, faults: errors, loaded } = await open(t, link, systemUrl)
      const verdict = page.getByRole('alert').getByText(failure.guarantee)
      await verdict.waitFor()
      t.equal(await page.locator('.verdict pre').textContent(), failure.excerpt)
      t.equal(await page.getByLabel('Displayed time').first().textContent(), `${(failure.atUs / 1e6).toFixed(3)} s`)
      t.strictSame(await page.getByRole('tab').allTextContents(), ['Messages'])
      const machineList = page.getByRole('navigation', { name: 'Machines' })
      t.match(await machineList.textContent(), /counter value \d+, writes \d+/)

      await page.getByRole('region', { name: 'What happened' }).getByRole('button').nth(1).click()
      await verdict.waitFor({ state: 'detached' })
      await machineList.getByRole('button', { name: /^storage(,|$)/ }).click()
      await page.getByRole('button', { name: 'Cut the power' }).click()
      await machineList.getByRole('button', { name: 'storage, down' }).waitFor()
      await page.waitForFunction(() => location.hash.includes(':kill:storage:power'))
      t.notMatch(loaded.join(' '), /world\.js|schemas/)
      t.strictSame(errors, [])
    }
  )

  await t.test('an unsupported link shows an error message', async t => {
    const { page } = await open(t, '#seed=7&colour=red')
    await page.getByText(/needs a newer version of kabuki/).waitFor()
    t.pass()
  })
})
