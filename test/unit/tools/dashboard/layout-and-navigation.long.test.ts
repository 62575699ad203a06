// Tests the dashboard's frame in a real browser, using a trace: navigation through the story, damaged files, keyboard
// shortcuts and layout.

import t from 'tap'
import { formatTraceLine, traceVersion } from '../../../../lib/runtime/trace/index.js'
import { election, fault } from '../../observability/history/story/entries.js'
import { openTrace, unlessChromium } from './browser.js'

const timeout = 60_000
const head = { what: 'trace', version: traceVersion, source: 'simulator', title: 'three stores', beganMs: 0 }
const store = (atUs, machine, role, term, leader, more = {}) => {
  const address = `${machine}/store`
  return {
    what: 'actor',
    atUs,
    address,
    actor: 'store',
    thread: address,
    state: 'running',
    reason: '',
    facts: { role, term, leader },
    ...more
  }
}
const records = [
  store(1000, 'control-0', 'leader', 1, 'control-0/store'),
  election(1000, 'control-0/store', 1),
  store(1000, 'control-1', 'follower', 1, 'control-0/store'),
  store(1000, 'control-2', 'follower', 1, 'control-0/store'),
  fault(4_000_000, 'You cut the power of control-0', 'down', ['control-0']),
  store(4_000_000, 'control-0', 'leader', 1, 'control-0/store', { state: 'down', reason: 'power lost' }),
  store(4_006_000, 'control-2', 'leader', 2, 'control-2/store'),
  election(4_006_000, 'control-2/store', 2, [{ type: 'fault', id: 'kill-1' }]),
  ...[5, 6, 7, 8].map(s => ({
    what: 'deed',
    atUs: s * 1_000_000,
    deed: 'cut',
    text: `You cut wire ${s}`,
    targets: [],
    isHarm: true
  })),
  {
    what: 'deed',
    atUs: 9_000_000,
    deed: 'drop',
    text: 'You kill <img src=x onerror=alert(1)>',
    targets: [],
    isHarm: true
  }
]
const trace = [head, ...records].map(formatTraceLine).join('')

/** Runs in the browser, and returns the pairs of selectors whose elements overlap. */
function findOverlaps(selectors) {
  const boxes = selectors.map(selector => document.querySelector(selector).getBoundingClientRect())
  const overlap = (a, b) =>
    Math.min(a.right, b.right) - Math.max(a.left, b.left) > 1 &&
    Math.min(a.bottom, b.bottom) - Math.max(a.top, b.top) > 1
  return boxes.flatMap((a, at) =>
    boxes.slice(0, at).flatMap((b, other) => (overlap(a, b) ? [`${selectors[at]} ${selectors[other]}`] : []))
  )
}

t.test("the dashboard's layout and navigation work in Chromium", { ...unlessChromium }, async t => {
  const { page, pageErrors } = await openTrace(t, trace, timeout)
  const displayedTime = () => page.getByLabel('Displayed time').first().textContent()

  await t.test('clicking an entry in the event feed shows the state at its time', async t => {
    await page.getByRole('button', { name: /store becomes leader in term 2 6 ms after its predecessor died/ }).click()
    t.match(await displayedTime(), /^4\.006/)
    await page.getByRole('button', { name: /'s store, leader$/ }).waitFor()
    await page.getByRole('button', { name: /'s store, down$/ }).waitFor()
    await page.keyboard.press('ArrowLeft')
    t.match(await displayedTime(), /^4\.000/)
    await page.keyboard.press('Home')
    t.match(await displayedTime(), /^0\.00/)
    await page.keyboard.press('End')
    t.match(await displayedTime(), /^9\.0/)
  })

  await t.test("an actor's details open by keyboard, and a trace file offers no fault actions", async t => {
    await page.getByRole('button', { name: /'s store, leader$/ }).press('Enter')
    const details = page.getByRole('complementary', { name: 'Details' })
    const focused = name =>
      page.waitForFunction(label => document.activeElement?.getAttribute('aria-label') === label, name)
    await details.getByRole('heading', { name: "control-2's store" }).waitFor()
    t.equal(await details.getByRole('button', { name: 'Kill' }).count(), 0)
    await focused('Details') // Opening the details with the keyboard moves the focus to them.
    await page.keyboard.press('Escape')
    await details.waitFor({ state: 'detached' })
    await focused("control-2's store, leader") // Closing the details returns the focus to the actor.
  })

  await t.test(
    'a damaged trace file shows an error and keeps the current trace, and a valid file replaces it',
    async t => {
      const choose = text =>
        page.locator('input[type=file]').setInputFiles({ name: 'a.trace', mimeType: '', buffer: Buffer.from(text) })
      await choose(trace.slice(0, 500))
      await page.getByText(/line \d is incomplete/).waitFor()
      t.equal(await page.locator('.source').textContent(), 'three stores')
      await choose(trace.replace('three stores', 'another'))
      await page.getByText('another').waitFor()
    }
  )

  await t.test("a trace of a real cluster shows times of day in the browser's time zone", async t => {
    const live = trace
      .replace('"simulator"', '"cluster"')
      .replace('"beganMs":0', `"beganMs":${new Date(2026, 5, 1, 14, 3, 0).getTime()}`)
    await page.locator('input[type=file]').setInputFiles({ name: 'a.trace', mimeType: '', buffer: Buffer.from(live) })
    await page.getByRole('button', { name: /^14:03:04\.006 .*store becomes leader/ }).waitFor()
    t.equal(await displayedTime(), '14:03:09.000')
  })

  await t.test('markup in a trace is shown as text, and the layout neither overflows nor overlaps', async t => {
    await page.getByText('You kill <img src=x onerror=alert(1)>').first().waitFor()
    for (const width of [1280, 800, 390]) {
      await page.setViewportSize({ width, height: 800 })
      t.ok(
        await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth),
        `the page does not overflow at ${width} pixels`
      )
    }
    await page.getByRole('navigation', { name: 'Machines' }).waitFor()
    await page.getByRole('button', { name: /'s store, leader$/ }).click()
    await page.keyboard.press('?')
    await page.getByRole('region', { name: 'Legend and shortcuts' }).waitFor()
    await page.locator('input[type=file]').setInputFiles({ name: 'a.trace', mimeType: '', buffer: Buffer.from('?') })
    await page.locator('.notice .bad').waitFor()
    for (const width of [1280, 800, 390]) {
      await page.setViewportSize({ width, height: 800 })
      t.strictSame(
        await page.evaluate(findOverlaps, ['#stage', '#view', '#side', '.notice', '.tabs', 'footer']),
        [],
        `no sections overlap at ${width} pixels`
      )
    }
    await page.keyboard.press('2') // On a phone, selecting a view in any way shows it in place of the stage.
    await page.getByRole('tabpanel', { name: 'Raft' }).waitFor()
    t.strictSame(pageErrors, [])
  })
})
