// Tests pod logs and terminals in the dashboard of a running cluster, covering access control and rendering in a
// browser. `dashboard.slow.test.ts` provides the cluster.

import { once } from 'node:events'
import { get, type IncomingMessage } from 'node:http'
import type { Duplex } from 'node:stream'
import type { Locator, Page } from 'playwright-core'
import type { Test } from 'tap'
import { WebSocket } from 'ws'
import { skipUnlessLong } from '../support/long.js'
import { openChromium, unlessChromium } from '../unit/tools/dashboard/browser.js'
import { type TestCluster, until } from './cli-cluster-harness.js'

/** A busy machine can exceed Playwright's default of 30 seconds. */
export const browserTimeoutMs = 120_000
const onlyLong = { skip: skipUnlessLong }
const targetQuery = 'namespace=default&pod=talker&container=talker'
const handshake = {
  connection: 'Upgrade',
  upgrade: 'websocket',
  'sec-websocket-version': '13',
  'sec-websocket-key': 'dGhlIHNhbXBsZSBub25jZQ==',
  'sec-websocket-protocol': 'v5.channel.k8s.io'
}
/**
 * A printf format with untrusted output. It contains HTML markup, and escape sequences that set the title, insert a
 * link, write to the clipboard and change the colour.
 */
const hostileOutput = String.raw`<img src=x onerror=alert(1)> \033]0;owned\007 \033]8;;http://127.0.0.1:1/\007link\033]8;;\007 \033]52;c;b3duZWQ=\007 \033[38;2;0;0;255mblue\033[0m\n`
/** A shell script that logs any text written to /tmp/say, and exits once /tmp/exit exists. */
const loggerScript = `printf '${hostileOutput}'; until [ -e /tmp/exit ]; do [ -e /tmp/say ] && mv /tmp/say /tmp/said && cat /tmp/said; sleep 0.2; done; echo dying; exit 3`

export async function testConsoles(t: Test, cluster: TestCluster, dashboardUrl: string): Promise<void> {
  await cluster.kubectlOk('run', 'talker', '--image=busybox', '--', 'sh', '-c', loggerScript)
  await cluster.kubectlOk('wait', '--for=condition=Ready', 'pod/talker')
  await t.test('logs and terminals require the token and the origin of the dashboard', t =>
    testAccessControl(t, dashboardUrl)
  )
  await t.test('the number of sessions is limited, and closing one frees a slot', onlyLong, t =>
    testSessionLimit(t, dashboardUrl)
  )
  await t.test('a terminal whose output is not read does not block other sessions', onlyLong, t =>
    testUnreadTerminal(t, cluster, dashboardUrl)
  )
  await t.test('logs and terminals work in a browser', unlessChromium, async t => {
    const browser = await openChromium()
    t.teardown(() => browser.close())
    const tab = await browser.newPage({ viewport: { width: 1280, height: 800 } })
    tab.setDefaultTimeout(browserTimeoutMs)
    const browserErrors: string[] = []
    tab.on('pageerror', error => browserErrors.push(error.message))
    tab.on(
      'console',
      message => message.text().includes('Content Security Policy') && browserErrors.push(message.text())
    )
    tab.on('dialog', dialog => void (browserErrors.push(dialog.message()) && dialog.dismiss()))
    await tab.goto(dashboardUrl)
    await tab.getByRole('tab', { name: 'Objects', exact: true }).click()
    await tab.getByRole('treeitem').filter({ hasText: 'talker' }).first().click()
    const inPod = (script: string) => cluster.kubectlOk('exec', 'talker', '--', 'sh', '-c', script)
    await t.test('the log view follows new lines and renders them as plain text', t => testLog(t, tab, inPod))
    await t.test('the terminal supports resizing, Ctrl-C and exit codes, and renders untrusted output safely', t =>
      testTerminal(t, tab)
    )
    await t.test(
      'the log view keeps its position while the user has scrolled up, and continues after a container crash',
      onlyLong,
      t => testCrash(t, tab, inPod)
    )
    await t.test('closing the tab ends the shell', async () => {
      await tab.getByRole('button', { name: 'New shell' }).click()
      const rows = tab.locator('.xterm-rows')
      await until('a new prompt', async () => /^\S+[#$]\s*$/.test((await rows.textContent()) ?? ''))
      // In screen reader mode the terminal only accepts key events, so the text is typed instead of inserted.
      await tab.keyboard.type('sleep 4711\n')
      await until('the sleep command is running', async () => (await inPod('ps')).includes('sleep 4711'))
      await tab.close()
      await until('the sleep command has exited', async () => !(await inPod('ps')).includes('sleep 4711'))
    })
    t.strictSame(browserErrors, [])
  })
}

/**
 * Sends a GET request, and resolves on the response or the upgrade. The connection stays open until `close` is called
 * or the test ends.
 */
const open = (t: Test, url: URL, headers: Record<string, string> = {}) =>
  new Promise<{ readonly status: number | undefined; readonly response: IncomingMessage; close(): void }>(
    (resolve, reject) => {
      const onResponse = (response: IncomingMessage, socket: Duplex = response.socket): void => {
        t.teardown(() => socket.destroy())
        resolve({ status: response.statusCode, response, close: () => socket.destroy() })
      }
      get(url, { headers, agent: false }).on('response', onResponse).on('upgrade', onResponse).on('error', reject)
    }
  )

async function testAccessControl(t: Test, dashboardUrl: string): Promise<void> {
  const { origin } = new URL(dashboardUrl)
  for (const [route, defaultHeaders, status] of [
    ['logs', {}, 200],
    ['terminal', handshake, 101]
  ] as const) {
    const rows: readonly (readonly [path: string, headers: object, status: number])[] = [
      [`${route}?${targetQuery}`, { origin }, status],
      [`/${route}?${targetQuery}`, { origin }, 401],
      [`/${'x'.repeat(32)}/${route}?${targetQuery}`, { origin }, 401],
      [`${route}?${targetQuery}`, { origin: 'http://other.example' }, 403],
      [`${route}?${targetQuery}`, { origin: 'http://127.0.0.1:1' }, 403],
      [`${route}?${targetQuery}`, { origin: 'null' }, 403],
      [`${route}?${targetQuery}`, { host: 'rebound.example', origin: 'http://rebound.example' }, 403],
      [`${route}?namespace=default&pod=../secrets/x&container=c`, {}, 400],
      [`${route}?namespace=default&pod=talker`, {}, 400],
      [`${route}?namespace=default&pod=nobody&container=c`, {}, 404]
    ]
    for (const [path, headers, expected] of rows)
      t.equal(
        (await open(t, new URL(path, dashboardUrl), { ...defaultHeaders, ...headers })).status,
        expected,
        `${path} ${JSON.stringify(headers)}`
      )
  }
  t.equal(
    (await open(t, new URL('stream', dashboardUrl), handshake)).status,
    400,
    'other routes reject a WebSocket upgrade'
  )
  const { response } = await open(t, new URL(`logs?${targetQuery}`, dashboardUrl))
  t.hasStrict(response.headers, { 'content-type': 'text/plain; charset=utf-8', 'x-content-type-options': 'nosniff' })
}

async function testSessionLimit(t: Test, dashboardUrl: string): Promise<void> {
  for (const [route, headers] of [
    ['logs', {}],
    ['terminal', handshake]
  ] as const) {
    const next = () => open(t, new URL(`${route}?${targetQuery}`, dashboardUrl), headers)
    const first = await next()
    for (let count = 1; count < 16; count++)
      await until('a session is accepted', async () => (await next()).status !== 429)
    t.equal((await next()).status, 429, route)
    first.close()
    await until('a new session is accepted after one was closed', async () => (await next()).status === first.status)
  }
}

async function testUnreadTerminal(t: Test, cluster: TestCluster, dashboardUrl: string): Promise<void> {
  const socket = await until('a terminal session is accepted', async () => {
    const candidate = new WebSocket(new URL(`terminal?${targetQuery}`, dashboardUrl), 'v5.channel.k8s.io')
    return once(candidate, 'open').then(
      () => candidate,
      () => undefined
    )
  })
  t.teardown(() => socket.terminate())
  socket.pause()
  socket.send(Buffer.from('\0yes unread\n'))
  await until('the yes command is running', async () =>
    (await cluster.kubectlOk('exec', 'talker', '--', 'ps')).includes('yes unread')
  )
  t.equal((await open(t, new URL(`logs?${targetQuery}`, dashboardUrl))).status, 200)
  t.equal((await open(t, new URL(`terminal?${targetQuery}`, dashboardUrl), handshake)).status, 101)
}

type InPod = (script: string) => Promise<string>

const logOutputOf = (inPod: InPod, command: string) => inPod(`${command} > /tmp/next; mv /tmp/next /tmp/say`)
const lineOf = (parent: Locator, text: string): Locator => parent.getByText(text, { exact: true })

/** Inserts the whole line at once and presses Enter. Typing would take one frame per key. */
async function enterLine(tab: Page, line: string): Promise<void> {
  await tab.keyboard.insertText(line)
  await tab.keyboard.press('Enter')
}

async function testLog(t: Test, tab: Page, inPod: InPod): Promise<void> {
  await tab.getByRole('button', { name: 'Logs', exact: true }).click()
  const log = tab.getByRole('log')
  await logOutputOf(inPod, 'echo later')
  await lineOf(log, 'later').waitFor()
  t.strictSame(await log.locator('*').allTextContents(), [
    String.raw`<img src=x onerror=alert(1)> \u001b]0;owned\u0007 \u001b]8;;http://127.0.0.1:1/\u0007link\u001b]8;;\u0007 \u001b]52;c;b3duZWQ=\u0007 blue`,
    'later'
  ])
  t.ok(
    await log.evaluate(element => element.scrollHeight <= element.clientHeight),
    'both lines are visible without scrolling'
  )
}

async function testTerminal(t: Test, tab: Page): Promise<void> {
  await tab.context().grantPermissions(['clipboard-read', 'clipboard-write'])
  await tab.evaluate("navigator.clipboard.writeText('mine')")
  await tab.getByRole('button', { name: 'Terminal', exact: true }).click()
  const pane = tab.getByRole('region', { name: 'Terminal of talker' })
  const rows = pane.locator('.xterm-rows > div')
  const waitForRow = (text: RegExp) => rows.filter({ hasText: text }).first().waitFor()
  await waitForRow(/[#$]/)
  await enterLine(tab, `printf '${hostileOutput}'`)
  await waitForRow(/^<img src=x onerror=alert\(1\)>\s+link\s+blue/)
  t.equal(await pane.locator('img, a, [class*=underline]').count(), 0)
  t.equal(
    await lineOf(rows, 'blue')
      .getAttribute('style')
      .then(style => style?.includes('color')),
    true,
    'the Content Security Policy allows terminal colours'
  )
  t.notMatch(await tab.title(), /owned/)
  t.equal(await tab.evaluate('navigator.clipboard.readText()'), 'mine')

  const rowsBefore = await rows.count()
  await pane.getByRole('button', { name: 'Larger' }).click()
  const rowsAfter = await until(
    'the terminal has more rows',
    async () => (await rows.count()) > rowsBefore && rows.count()
  )
  await pane.locator('.xterm').click()
  await enterLine(tab, 'stty size')
  await waitForRow(new RegExp(`^${rowsAfter}\\s\\d+`))
  await pane.getByRole('button', { name: 'Smaller' }).click()
  await pane.locator('.xterm').click()

  await enterLine(tab, 'echo $((6 * 7)); sleep 1000')
  await waitForRow(/^42/)
  for (const key of ['?', '1', 'Escape', 'Control+c']) await tab.keyboard.press(key)
  await enterLine(tab, 'echo code $?')
  await waitForRow(/code\s130/)
  t.ok(
    await tab.getByRole('region', { name: 'Pod talker' }).isVisible(),
    'keys pressed in the terminal do not trigger dashboard shortcuts'
  )
  await tab.keyboard.press('Shift+Tab')
  t.equal(
    await tab.locator(':focus').textContent(),
    'Screen reader mode',
    'Shift+Tab moves the focus out of the terminal'
  )
  await tab.keyboard.press('Enter')
  await pane
    .getByRole('listitem')
    .filter({ hasText: /code\s130/ })
    .waitFor()
  await tab.keyboard.press('Tab')
  await tab.keyboard.type('exit 7\n')
  await pane.getByText('The shell exited with code 7.').waitFor()
}

async function testCrash(t: Test, tab: Page, inPod: InPod): Promise<void> {
  const log = tab.getByRole('log')
  await logOutputOf(inPod, 'seq 1 1900')
  await lineOf(log, '1900').waitFor()
  await log.press('PageUp')
  await tab.getByRole('button', { name: 'Follow ↓' }).waitFor()
  // PageUp scrolls with an animation. Wait for it to finish, or the lines would move after they are measured.
  await until('the log stays where it is scrolled to', () =>
    log.evaluate(async element => {
      element.scrollTo(0, 1000)
      await new Promise(resolve => setTimeout(resolve, 200))
      return element.scrollTop === 1000
    })
  )
  const before = await lineOf(log, '60').boundingBox()
  await logOutputOf(inPod, 'seq 1901 2500')
  await until('the new lines are logged', async () => (await inPod('tail -n 1 /tmp/said')).includes('2500'))
  await inPod('touch /tmp/exit')
  await tab.getByText('Container running, 1 restart.').waitFor()
  t.strictSame(await lineOf(log, '60').boundingBox(), before)
  await tab.getByRole('button', { name: 'Follow ↓' }).click()
  await log.getByText(/^<img/).waitFor()
  const lines = await log.locator('*').allTextContents()
  t.equal(lines.length, 2000)
  t.strictSame(lines.slice(-4, -1), ['2500', 'dying', 'The container restarted.'])
  await tab.getByLabel('Previous run').check()
  await until(
    'the view shows the last line of the previous run',
    async () => (await log.locator('div').allTextContents()).at(-1) === 'dying'
  )
}
