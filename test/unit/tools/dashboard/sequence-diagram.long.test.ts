// Tests the sequence diagram in a real browser. The trace of a failed run of a user's actors opens on its last steps,
// and the controls work.

import t from 'tap'
import { formatTraceLine, type TraceRecord, traceVersion } from '../../../../lib/runtime/trace/index.js'
import { message } from '../../observability/history/trace-record-builders.js'
import { openTrace, unlessChromium } from './browser.js'

const timeout = 60_000
const markup = '<img src=x onerror=alert(1)>'
const sentence = `${'b crashes right after it saves its vote, '.repeat(3)}and restarts at once`
const endUs = 1_000_000_000

const actorRecord = (atUs: number, address: string, facts: Record<string, string | number>): TraceRecord => ({
  ...{ what: 'actor', atUs, address, actor: `own:${address}`, thread: '', state: 'running', reason: '' },
  facts
})

function failingTrace(): string {
  const records: TraceRecord[] = [
    ...['a/x', 'b/x'].flatMap(address => [actorRecord(0, address, {}), actorRecord(0, address, {})]),
    ...Array.from({ length: 100_000 }, (_, n) =>
      message(1000 * n + 1, 'a/x', 'b/x', 'tell', `round ${n}`, { type: 'beat' })
    ),
    ...Array.from({ length: 200 }, (_, n) => actorRecord(200_000_000 + n, 'a/x', { n })),
    ...Array.from({ length: 10 }, (_, n) => message(300_000_000 + n, 'b/x', 'a/x', 'tell', '', { type: 'ping' })),
    { what: 'deed', atUs: endUs - 2000, deed: 'kill', text: sentence, targets: ['b'], isHarm: true },
    message(endUs, 'a/x', 'b/x', 'tell', markup, { type: 'vote', sentUs: endUs - 500 }),
    actorRecord(endUs, 'b/x', { votedFor: markup }),
    { what: 'verdict', atUs: endUs, guarantee: 'always: one vote', excerpt: 'a/x  n=199\nb/x  votedFor' }
  ]
  const head = { what: 'trace', version: traceVersion, source: 'simulator', title: 'a failure', beganMs: 0 } as const
  return [head, ...records].map(formatTraceLine).join('')
}

t.test(
  'the sequence diagram opens on the last steps of a failure, and its controls work in Chromium',
  { ...unlessChromium, timeout: 2 * timeout },
  async t => {
    const { page, pageErrors } = await openTrace(t, failingTrace(), timeout)
    const diagram = page.getByRole('region', { name: 'Messages in order' })
    const rows = diagram.getByRole('listitem')
    const hasRows = (count: number) =>
      page.waitForFunction(n => document.querySelectorAll('.sequence li').length === n, count)
    await page.getByRole('alert').getByText('always: one vote').waitFor()

    const [frame, last] = [await diagram.boundingBox(), await rows.last().boundingBox()]
    t.ok(
      frame && last && last.y > frame.y && last.y + last.height <= frame.y + frame.height + 1,
      'the last step is visible'
    )
    t.match(await rows.last().textContent(), `votedFor: – → ${markup}`)
    t.equal(await diagram.locator('.fault').textContent(), sentence)
    t.equal(await rows.count(), 150)

    await diagram.getByRole('button', { name: /^. ?9 repeated messages|^9 repeated messages/ }).click()
    await hasRows(159)
    await page.getByRole('button', { name: 'vote', exact: true }).click()
    await diagram.getByText('a/x to b/x').waitFor({ state: 'detached' })
    await diagram.getByRole('button', { name: 'Show earlier steps' }).click()
    await diagram.getByRole('button', { name: /repeated messages.*beat/ }).waitFor()

    await page.getByRole('button', { name: 'By time' }).click()
    await page.getByRole('application', { name: 'Messages over time' }).waitFor()
    await page.getByRole('alert').getByText('always: one vote').waitFor()
    t.strictSame(pageErrors, [])
  }
)
