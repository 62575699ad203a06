// Tests how `kabuki playground` serves or exports the site, validates links and traces, and opens a browser.

import { spawn, spawnSync } from 'node:child_process'
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { get } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import t from 'tap'
import { serveSite } from '../../../../../bin/commands/playground/site-server.js'
import { hasScreen } from '../../../../../lib/runtime/platform/index.js'
import { afterFile } from '../../../../support/after-file.js'
import { skipUnlessSignals } from '../../../../support/prerequisites.js'
import { exampleFile } from './load-example-and-find-failure.js'

const command = fileURLToPath(new URL('../../../../../bundle/kabuki.js', import.meta.url))
const playground = (...args: string[]) =>
  spawnSync(process.execPath, [command, 'playground', ...args], { encoding: 'utf8' })
const directory = mkdtempSync(join(tmpdir(), 'kabuki-playground-'))
afterFile(() => rmSync(directory, { recursive: true }))
const trace = join(directory, 'a run #1.trace')
const traceText = '{"what":"trace","version":3,"source":"simulator","title":"A run","beganMs":0}\n'
writeFileSync(trace, traceText)

/** Sends a request, optionally with a different Host header, and returns the response's status and text. */
const request = (url: string, host?: string, method = 'GET') =>
  new Promise(resolve => {
    get(url, { method, ...(host === undefined ? {} : { headers: { host } }) }, async response => {
      let text = ''
      for await (const chunk of response.setEncoding('utf8')) text += chunk
      resolve({ status: response.statusCode, text })
    })
  })

t.test('the playground is served only to localhost and with its token, and exits cleanly on SIGINT', async t => {
  const child = spawn(process.execPath, [command, 'playground', trace, '--no-open', '-o', 'json'], {
    stdio: ['ignore', 'pipe', 'inherit']
  })
  t.teardown(() => child.kill('SIGKILL'))
  let output = ''
  for await (const chunk of child.stdout.setEncoding('utf8')) {
    output += chunk
    if (output.includes('}')) break
  }
  const { page } = JSON.parse(output)
  t.match(page, /^http:\/\/127\.0\.0\.1:\d+\/[\w-]{32}\/\?trace=saved\.trace$/)
  const { origin, port } = new URL(page)
  t.match(await request(page), { status: 200, text: 'data-source="playground"' })
  t.hasStrict(await request(new URL('saved.trace', page).href), { status: 200, text: traceText })
  for (const path of ['', 'saved.trace', 'page.js', `${'x'.repeat(32)}/saved.trace`])
    t.strictSame(await request(`${origin}/${path}`), { status: 401, text: '' }, `/${path} needs the token`)
  t.hasStrict(await request(page, `localhost:${port}`), { status: 200 })
  t.match(await request(page, 'rebound.example'), { status: 403, text: /only served at 127\.0\.0\.1/ })
  t.hasStrict(await request(new URL('..%2fpackage.json', page).href), { status: 404 })
  t.hasStrict(await request(page, undefined, 'POST'), { status: 405 })
  const ended = new Promise(resolve => child.once('exit', resolve))
  child.kill('SIGINT')
  t.equal(await ended, 0, 'it exits cleanly', { skip: skipUnlessSignals })
})

t.test("the browser's ticket leads to the page once, and each server has a token of its own", async t => {
  const site = new Map([['index.html', { text: 'the page' }]])
  const served = await serveSite(site, 0)
  const other = await serveSite(site, 0)
  t.teardown(() => Promise.all([served, other].map(({ server }) => server[Symbol.asyncDispose]())))
  t.not(served.ticketUrl, served.url)
  const response = await fetch(`${served.ticketUrl}?trace=saved.trace`)
  t.strictSame([response.url, await response.text()], [`${served.url}?trace=saved.trace`, 'the page'])
  t.hasStrict(await request(served.ticketUrl), { status: 401 })
  t.hasStrict(await request(new URL(new URL(other.url).pathname, served.url).href), { status: 401 })
})

t.test('the --out flag overwrites an earlier export, but rejects a folder with other files', async t => {
  const site = join(directory, 'site')
  for (const _ of [1, 2]) t.equal(playground('--out', site).status, 0)
  writeFileSync(join(site, 'part-OLD.js'), '')
  t.match(playground('--out', site, trace).stdout, /index\.html\?trace=saved\.trace/)
  t.notOk(existsSync(join(site, 'part-OLD.js')))
  for (const name of ['index.html', 'page.css', 'page.js', 'world.js']) t.ok(readdirSync(site).includes(name), name)
  t.match(readFileSync(join(site, 'index.html'), 'utf8'), 'data-source="playground"')
  t.equal(playground('--out', site, exampleFile('lock')).status, 0)
  t.strictSame(
    ['kabuki-system.js', 'world.js'].map(name => existsSync(join(site, name))),
    [true, false]
  )
  writeFileSync(join(site, 'thesis.txt'), '')
  t.match(playground('--out', site), { status: 1, stderr: /contains thesis\.txt, which is not a playground file/ })
})

t.test('invalid links and files are rejected immediately', async t => {
  const rows = [
    [['#seed=x'], /invalid: seed/],
    [['http://127.0.0.1:7500/#seed=7&colour=red'], /newer version of kabuki/],
    [['nowhere.trace'], /nowhere\.trace does not exist/],
    [[directory], /is not a file/],
    [['#seed=7', '--seed', '8'], /remove --seed/],
    [[trace, '#seed=7'], /the second argument must be a link/],
    [[exampleFile('lock'), '#seed=7&deeds=1:crash:pod/web'], /crash needs Kubernetes/]
  ] as const
  for (const [args, reason] of rows) t.match(playground(...args, '--no-open'), { status: 1, stderr: reason })
})

t.test('an experiment is left to the browser, unless it needs something that a browser lacks', async t => {
  const file = join(directory, 'pause.yaml')
  const site = join(directory, 'experiment-site')
  const placeOf = (cluster: string, ...args: string[]) => {
    writeFileSync(file, `question: Why?\ncluster: { nodes: 0, stores: 1${cluster} }\nsteps: [{ wait: 1s }]\n`)
    const { stdout, stderr } = playground(file, ...args, '--out', site, '-o', 'json')
    return { place: stdout && JSON.parse(stdout).place, stderr }
  }
  t.equal(placeOf('', '#at=500', '--seed', '4').place, '#experiment=pause.yaml%2C+seed+4&at=500')
  t.hasStrict(JSON.parse(readFileSync(join(site, 'experiment.json'), 'utf8')), { seed: 4 })
  t.match(placeOf('', '#experiment=other').stderr, /a link to this run/)
  t.match(placeOf(', kubernetesVersion: "1.35"'), { place: /^\?trace=/, stderr: /cannot simulate Kubernetes 1\.35/ })
})

t.test('a browser is opened only from an interactive terminal on a local desktop', async t => {
  const rows = [
    [{ DISPLAY: ':0' }, 'linux', true, true],
    [{ WAYLAND_DISPLAY: 'wayland-0' }, 'linux', true, true],
    [{}, 'linux', true, false],
    [{ DISPLAY: ':0' }, 'linux', false, false],
    [{ DISPLAY: ':0', SSH_CONNECTION: 'a b' }, 'linux', true, false],
    [{}, 'darwin', true, true],
    [{}, 'win32', true, true]
  ] as const
  for (const [environment, platform, isTerminal, expected] of rows)
    t.equal(hasScreen({ environment, platform, isTerminal }), expected)
})
