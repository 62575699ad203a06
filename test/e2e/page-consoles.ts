// Logs and terminals on the page of a running cluster: who may have them, and what a browser makes of them. page.test.ts lends its cluster.

import { once } from 'node:events'
import { get, type IncomingMessage } from 'node:http'
import type { Duplex } from 'node:stream'
import type { Locator, Page } from 'playwright-core'
import type { Test } from 'tap'
import { WebSocket } from 'ws'
import { openChromium, unlessChromium } from '../dashboard/browser.js'
import { unlessLong } from '../long.js'
import { type TestCluster, until } from './cluster.js'

const onlyLong = { skip: unlessLong }
const target = 'namespace=default&pod=talker&container=talker'
const handshake = {
  connection: 'Upgrade',
  upgrade: 'websocket',
  'sec-websocket-version': '13',
  'sec-websocket-key': 'dGhlIHNhbXBsZSBub25jZQ==',
  'sec-websocket-protocol': 'v5.channel.k8s.io'
}
/** For printf: markup, a title, a link, the clipboard, and a colour. */
const hostile = String.raw`<img src=x onerror=alert(1)> \033]0;owned\007 \033]8;;http://127.0.0.1:1/\007link\033]8;;\007 \033]52;c;b3duZWQ=\007 \033[38;2;0;0;255mblue\033[0m\n`
/** It logs what is put into /tmp/say, and exits when there is /tmp/exit. */
const talker = `printf '${hostile}'; until [ -e /tmp/exit ]; do [ -e /tmp/say ] && mv /tmp/say /tmp/said && cat /tmp/said; sleep 0.2; done; echo dying; exit 3`

export async function testConsoles(t: Test, cluster: TestCluster, page: string): Promise<void> {
  await cluster.kubectlOk('run', 'talker', '--image=busybox', '--', 'sh', '-c', talker)
  await cluster.kubectlOk('wait', '--for=condition=Ready', 'pod/talker')
  await t.test('they need the token and the origin of the page', t => testRefusals(t, page))
  await t.test('sessions are bounded, and one that ends makes room', onlyLong, t => testBounds(t, page))
  await t.test('a terminal that is not read holds up nobody', onlyLong, t => testUnread(t, cluster, page))
  await t.test('in a browser', unlessChromium, async t => {
    const browser = await openChromium()
    t.teardown(() => browser.close())
    const tab = await browser.newPage({ viewport: { width: 1280, height: 800 } })
    const faults: string[] = []
    tab.on('pageerror', error => faults.push(error.message))
    tab.on('console', message => message.text().includes('Content Security Policy') && faults.push(message.text()))
    tab.on('dialog', dialog => void (faults.push(dialog.message()) && dialog.dismiss()))
    await tab.goto(page)
    await tab.getByRole('tab', { name: 'Objects', exact: true }).click()
    await tab.getByRole('treeitem').filter({ hasText: 'talker' }).first().click()
    const inPod = (script: string) => cluster.kubectlOk('exec', 'talker', '--', 'sh', '-c', script)
    await t.test('a log follows, and is text', t => testLog(t, tab, inPod))
    await t.test('a terminal has a size, Ctrl-C and an exit code, and its output is text', t => testTerminal(t, tab))
    await t.test('a log stands still for who reads, and goes on after a crash', onlyLong, t => testCrash(t, tab, inPod))
    await t.test('closing the tab ends the shell', async () => {
      await tab.getByRole('button', { name: 'New shell' }).click()
      const rows = tab.locator('.xterm-rows')
      await until('a new prompt', async () => /^\S+[#$]\s*$/.test((await rows.textContent()) ?? ''))
      await tab.keyboard.type('sleep 4711\n') // In screen reader mode only keys count.
      await until('it sleeps', async () => (await inPod('ps')).includes('sleep 4711'))
      await tab.close()
      await until('it has ended', async () => !(await inPod('ps')).includes('sleep 4711'))
    })
    t.strictSame(faults, [])
  })
}

/** The connection stays open until the test ends. */
const open = (t: Test, url: URL, headers: Record<string, string> = {}) =>
  new Promise<{ readonly status: number | undefined; readonly answer: IncomingMessage; close(): void }>((resolve, reject) => {
    const answered = (answer: IncomingMessage, socket: Duplex = answer.socket): void => {
      t.teardown(() => socket.destroy())
      resolve({ status: answer.statusCode, answer, close: () => socket.destroy() })
    }
    get(url, { headers, agent: false }).on('response', answered).on('upgrade', answered).on('error', reject)
  })

async function testRefusals(t: Test, page: string): Promise<void> {
  const { origin } = new URL(page)
  for (const [route, usual, status] of [
    ['logs', {}, 200],
    ['terminal', handshake, 101]
  ] as const) {
    const rows: readonly (readonly [path: string, headers: object, status: number])[] = [
      [`${route}?${target}`, { origin }, status],
      [`/${route}?${target}`, { origin }, 401],
      [`/${'x'.repeat(32)}/${route}?${target}`, { origin }, 401],
      [`${route}?${target}`, { origin: 'http://other.example' }, 403],
      [`${route}?${target}`, { origin: 'http://127.0.0.1:1' }, 403],
      [`${route}?${target}`, { origin: 'null' }, 403],
      [`${route}?${target}`, { host: 'rebound.example', origin: 'http://rebound.example' }, 403],
      [`${route}?namespace=default&pod=../secrets/x&container=c`, {}, 400],
      [`${route}?namespace=default&pod=talker`, {}, 400],
      [`${route}?namespace=default&pod=nobody&container=c`, {}, 404]
    ]
    for (const [path, headers, wanted] of rows)
      t.equal((await open(t, new URL(path, page), { ...usual, ...headers })).status, wanted, `${path} ${JSON.stringify(headers)}`)
  }
  t.equal((await open(t, new URL('stream', page), handshake)).status, 400, 'no other route is a WebSocket')
  const { answer } = await open(t, new URL(`logs?${target}`, page))
  t.hasStrict(answer.headers, { 'content-type': 'text/plain; charset=utf-8', 'x-content-type-options': 'nosniff' })
}

async function testBounds(t: Test, page: string): Promise<void> {
  for (const [route, headers] of [
    ['logs', {}],
    ['terminal', handshake]
  ] as const) {
    const next = () => open(t, new URL(`${route}?${target}`, page), headers)
    const first = await next()
    for (let count = 1; count < 16; count++) await until('room for it', async () => (await next()).status !== 429)
    t.equal((await next()).status, 429, route)
    first.close()
    await until('room for another', async () => (await next()).status === first.status)
  }
}

async function testUnread(t: Test, cluster: TestCluster, page: string): Promise<void> {
  const socket = await until('room for a terminal', async () => {
    const made = new WebSocket(new URL(`terminal?${target}`, page), 'v5.channel.k8s.io')
    return once(made, 'open').then(
      () => made,
      () => undefined
    )
  })
  t.teardown(() => socket.terminate())
  socket.pause()
  socket.send(Buffer.from('\0yes unread\n'))
  await until('it writes', async () => (await cluster.kubectlOk('exec', 'talker', '--', 'ps')).includes('yes unread'))
  t.equal((await open(t, new URL(`logs?${target}`, page))).status, 200)
  t.equal((await open(t, new URL(`terminal?${target}`, page), handshake)).status, 101)
}

type InPod = (script: string) => Promise<string>

const say = (inPod: InPod, command: string) => inPod(`${command} > /tmp/next; mv /tmp/next /tmp/say`)
const lineOf = (place: Locator, text: string): Locator => place.getByText(text, { exact: true })

/** At once: a key at a time costs a frame each. */
async function enter(tab: Page, line: string): Promise<void> {
  await tab.keyboard.insertText(line)
  await tab.keyboard.press('Enter')
}

async function testLog(t: Test, tab: Page, inPod: InPod): Promise<void> {
  await tab.getByRole('button', { name: 'Logs', exact: true }).click()
  const log = tab.getByRole('log')
  await say(inPod, 'echo later')
  await lineOf(log, 'later').waitFor()
  t.strictSame(await log.locator('*').allTextContents(), [
    String.raw`<img src=x onerror=alert(1)> \u001b]0;owned\u0007 \u001b]8;;http://127.0.0.1:1/\u0007link\u001b]8;;\u0007 \u001b]52;c;b3duZWQ=\u0007 blue`,
    'later'
  ])
  t.ok(await log.evaluate(element => element.scrollHeight <= element.clientHeight), 'both are in sight')
}

async function testTerminal(t: Test, tab: Page): Promise<void> {
  await tab.context().grantPermissions(['clipboard-read', 'clipboard-write'])
  await tab.evaluate("navigator.clipboard.writeText('mine')")
  await tab.getByRole('button', { name: 'Terminal', exact: true }).click()
  const pane = tab.getByRole('region', { name: 'Terminal of talker' })
  const rows = pane.locator('.xterm-rows > div')
  const shows = (text: RegExp) => rows.filter({ hasText: text }).first().waitFor()
  await shows(/[#$]/)
  await enter(tab, `printf '${hostile}'`)
  await shows(/^<img src=x onerror=alert\(1\)>\s+link\s+blue/)
  t.equal(await pane.locator('img, a, [class*=underline]').count(), 0)
  t.equal(
    await lineOf(rows, 'blue')
      .getAttribute('style')
      .then(style => style?.includes('color')),
    true,
    'colours pass the policy'
  )
  t.notMatch(await tab.title(), /owned/)
  t.equal(await tab.evaluate('navigator.clipboard.readText()'), 'mine')

  const low = await rows.count()
  await pane.getByRole('button', { name: 'Larger' }).click()
  const high = await until('more rows', async () => (await rows.count()) > low && rows.count())
  await pane.locator('.xterm').click()
  await enter(tab, 'stty size')
  await shows(new RegExp(`^${high}\\s\\d+`))
  await pane.getByRole('button', { name: 'Smaller' }).click()
  await pane.locator('.xterm').click()

  await enter(tab, 'echo $((6 * 7)); sleep 1000')
  await shows(/^42/)
  for (const key of ['?', '1', 'Escape', 'Control+c']) await tab.keyboard.press(key)
  await enter(tab, 'echo code $?')
  await shows(/code\s130/)
  t.ok(await tab.getByRole('region', { name: 'Pod talker' }).isVisible(), "the page's keys did nothing")
  await tab.keyboard.press('Shift+Tab')
  t.equal(await tab.locator(':focus').textContent(), 'Screen reader mode', 'the keyboard can leave')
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
  await say(inPod, 'seq 1 1900')
  await lineOf(log, '1900').waitFor()
  await log.press('PageUp')
  await tab.getByRole('button', { name: 'Follow ↓' }).waitFor()
  // The key's scrolling is animated, and would move the lines after they were measured.
  await until('the log stays where it is scrolled to', () =>
    log.evaluate(async element => {
      element.scrollTo(0, 1000)
      await new Promise(resolve => setTimeout(resolve, 200))
      return element.scrollTop === 1000
    })
  )
  const before = await lineOf(log, '60').boundingBox()
  await say(inPod, 'seq 1901 2500')
  await until('they are logged', async () => (await inPod('tail -n 1 /tmp/said')).includes('2500'))
  await inPod('touch /tmp/exit')
  await tab.getByText('Container running, 1 restart.').waitFor()
  t.strictSame(await lineOf(log, '60').boundingBox(), before)
  await tab.getByRole('button', { name: 'Follow ↓' }).click()
  await log.getByText(/^<img/).waitFor()
  const lines = await log.locator('*').allTextContents()
  t.equal(lines.length, 2000)
  t.strictSame(lines.slice(-4, -1), ['2500', 'dying', 'The container restarted.'])
  await tab.getByLabel('Previous run').check()
  await until('the end of the run before', async () => (await log.locator('div').allTextContents()).at(-1) === 'dying')
}
