// Tests the Messages and Raft views in a real browser. The diagram shows the trace's messages, and follows a request to
// the containers that it caused.

import t from 'tap'
import { ClusterHistory } from '../../../../lib/observability/history/cluster/index.js'
import { formatDurationUs, storyOf } from '../../../../lib/observability/history/story/index.js'
import { formatTraceLine, traceVersion } from '../../../../lib/runtime/trace/index.js'
import { Playground } from '../../../../lib/tools/dashboard/playground/index.js'
import {
  compileMessageFilter,
  describeMessage,
  findCreatingRequest,
  topics
} from '../../../../lib/tools/dashboard/views/index.js'
import { openTrace, unlessChromium } from './browser.js'
import { playgroundActors, webManifest } from './playground/fixture-cluster.js'

const timeout = 60_000
const second = 1_000_000
const initialSpanUs = 2 * second

function recordTrace() {
  const records = []
  const playground = new Playground({
    cast: playgroundActors,
    seed: 7,
    record: record => record.what === 'detail' || records.push(record)
  })
  playground.run(2 * second)
  playground.perform({ action: 'apply', text: webManifest })
  playground.run(3 * second)
  const history = new ClusterHistory()
  history.add(records)
  const head = { what: 'trace', version: traceVersion, source: 'simulator', title: 'a deployment', beganMs: 0 }
  return { history, trace: [head, ...records].map(formatTraceLine).join('') }
}

t.test('the Messages and Raft views work in Chromium', { ...unlessChromium }, async t => {
  const { history, trace } = recordTrace()
  const { page, pageErrors } = await openTrace(t, trace, timeout)
  await page.getByRole('tab', { name: 'Messages' }).click()
  const seekTo = us => page.getByRole('slider', { name: 'Displayed time' }).fill(String(us))
  /** Selects the timeline range. With a shorter range, the slider can get closer to a mark without snapping to it. */
  const selectRange = label => page.getByRole('combobox', { name: 'Timeline range' }).selectOption({ label })
  const createRequest = findCreatingRequest(history, 'deployments/default/web')

  await t.test("the message list and its summary match the trace's messages in the displayed time span", async t => {
    // The slider snaps to the story's sentences, so the span ends at one. It is the shortest that has the request.
    const toUs = storyOf(history).find(({ atUs }) => atUs > createRequest.atUs).atUs
    const zoomSteps = Math.floor(Math.log2(initialSpanUs / (toUs - createRequest.sentUs)))
    const spanUs = initialSpanUs / 2 ** zoomSteps
    const spanText = `in ${formatDurationUs(spanUs)}`
    const diagram = page.getByRole('application', { name: 'Messages over time' })
    await diagram.focus()
    for (let presses = 0; presses < zoomSteps; presses++) await page.keyboard.press('+')
    await selectRange('1 s')
    await seekTo(toUs)
    const summary = page.locator('.message-list summary')
    await summary.filter({ hasText: spanText }).click()
    const expected = history
      .messagesBetween(toUs - spanUs, toUs)
      .filter(compileMessageFilter({ topics: new Set(topics), text: '' }))
    t.ok(expected.length > 5, `${expected.length} messages`)
    t.match(await summary.textContent(), new RegExp(`^${expected.length} messages ${spanText}`))
    const lines = await page.locator('.message-list li').allTextContents()
    t.equal(lines.length, expected.length)
    for (const [at, message] of expected.entries())
      t.ok(lines[at].includes(`${message.from} → ${message.to} ${describeMessage(message)}`), lines[at])
  })

  await t.test('a request can be followed to the containers that it started', async t => {
    await page
      .locator('.message-list')
      .getByText('root/you → control-0/apiserver asks to patch deployments/default/web')
      .click()
    const steps = page.getByRole('complementary', { name: 'Causes and consequences' })
    await steps.getByText('scheduler binds 4 pods').waitFor()
    await steps
      .getByText(/kubelet patches the status of .*: running and ready/)
      .first()
      .waitFor()
    await page.keyboard.press('Escape')
    await steps.waitFor({ state: 'detached' })
    t.equal(await steps.count(), 0, 'Escape closes the panel of causes and consequences')
  })

  await t.test('search finds a message outside the displayed time span', async t => {
    const search = page.getByRole('searchbox', { name: 'Search messages' })
    await selectRange('all')
    await seekTo(second)
    await search.fill('root/you deployments web')
    await page.getByRole('button', { name: 'Find the nearest match' }).click()
    await page
      .locator('.message-list')
      .getByText('root/you → control-0/apiserver asks to patch deployments/default/web')
      .waitFor()
    await search.fill('nobody ever said that')
    await page.getByRole('button', { name: 'Find the nearest match' }).click()
    await page.getByText('No recorded message matches.').waitFor()
    await search.fill('')
    t.pass()
  })

  await t.test('the Raft view shows the leader and its election', async t => {
    await page.getByRole('tab', { name: 'Raft' }).click()
    await page.getByRole('heading', { name: /control-0 is the leader of term 1/ }).waitFor()
    t.equal(await page.getByRole('button', { name: /, leader, term 1: show details$/ }).count(), 1)
    t.equal(await page.getByRole('button', { name: /time out now$|drop it$/i }).count(), 0, 'a trace offers no actions')
    await page.getByText(/To drop a message or make a member time out, use kabuki playground/).waitFor()
    await page.getByRole('heading', { name: /is elected in term 1/ }).waitFor()
  })
  t.strictSame(pageErrors, [])
})
