// Opens the playground and the dashboard in a stock Firefox, and uses the log and the terminal of a real container.

import { join } from 'node:path'
import t, { type Test } from 'tap'
import { serveSite } from '../../bin/commands/playground/site-server.js'
import { playgroundSite, traceName } from '../../bin/commands/playground/static-site.js'
import { testdir } from '../support/testdir.js'
import { Firefox, firefoxSkipReason, keys } from '../unit/tools/dashboard/firefox.js'
import { TestCluster, until } from './cli-cluster-harness.js'
import { registrySkipReason } from './containers/host-requirements.js'
import { startRegistry } from './containers/registry.js'

const timeout = 1_200_000
/** What each view shows of a cluster that has a pod. */
const views: readonly (readonly [name: string, selector: string, text: RegExp])[] = [
  ['Messages', '.message-list summary', /\d messages? in/],
  ['Raft', '.seat button', /./],
  ['Objects', '.object-line', /Pod/],
  ['Scheduling', '.scheduling', /worker-/],
  ['Watches', '.watches .summary', /./],
  ['Load', 'figcaption', /^API writes/],
  ['Faults', '.new-fault', /Inject/],
  ['Experiments', '#view button', /simulator/]
]

t.setTimeout(2 * timeout)

t.test('the pages work in Firefox', { skip: firefoxSkipReason, timeout: 2 * timeout }, async t => {
  const home = testdir(t)
  const firefox = await Firefox.open(home)
  t.teardown(() => firefox.close())
  await t.test('the playground', { timeout }, t => testPlayground(t, firefox))
  await t.test('the dashboard of a cluster with real containers', { timeout, skip: registrySkipReason() }, t =>
    testDashboard(t, firefox, home)
  )
  t.strictSame(firefox.errors, [])
})

async function serve(t: Test, trace?: string) {
  const served = await serveSite(playgroundSite(trace), 0)
  t.teardown(() => void served.server.close())
  return served
}

const pressButton = (firefox: Firefox, name: string) => firefox.click('button', new RegExp(`^${RegExp.escape(name)}$`))

async function visitViews(firefox: Firefox): Promise<void> {
  for (const [name, selector, text] of views) {
    await pressButton(firefox, name)
    await firefox.find(selector, text)
  }
}

async function testPlayground(t: Test, firefox: Firefox): Promise<void> {
  const { url, ticketUrl } = await serve(t)
  await firefox.goto(`${ticketUrl}#seed=7&at=2000&view=objects`)
  await firefox.find('.moment', /^2\.000 s$/)
  t.ok((await firefox.evaluate('location.href')).startsWith(`${url}#seed=7`), 'the ticket leads to the run of its link')
  for (const name of ['real', 'Start with an example…', 'Apply']) await pressButton(firefox, name)
  await firefox.find('output', /Everything is healthy/)
  await firefox.press(keys.escape)
  await firefox.click('#stage .name', /worker-1/)
  await firefox.click('#side label', /Keep it down/)
  await pressButton(firefox, 'Kill')
  await firefox.find('#side button', /^Restart$/)
  await firefox.press(keys.tab)
  t.equal(await firefox.evaluate('document.activeElement.textContent'), 'Restart', 'the focus stays in the panel')
  await pressButton(firefox, 'pause')
  await visitViews(firefox)
  await until('the link has the actions', async () => (await firefox.evaluate('location.hash')).includes('kill'))
  await firefox.goto(await firefox.evaluate('location.href'))
  await firefox.find('.problems', /worker-1 is down/)
  await firefox.goto(`${url}#incident=dead-aggregated-api`)
  await firefox.find('#side .why', /APIService|namespace/)
}

async function testDashboard(t: Test, firefox: Firefox, home: string): Promise<void> {
  const registry = await startRegistry(['busybox'])
  const cluster = await TestCluster.up({ args: ['--runtime', 'runc', '--nodes', '1'], env: { XDG_CACHE_HOME: home } })
  t.teardown(async () => {
    await Promise.all([cluster.end(), registry.stop()])
    cluster.remove()
  })
  const script = 'echo "started as $$$$"; until [ -e /said ]; do sleep 0.2; done; cat /said; sleep 1000'
  const { page: url } = JSON.parse(await cluster.kabukiOk('dashboard', '-o', 'json'))
  await firefox.goto(url)
  await cluster.kubectlOk('run', 'talker', `--image=${registry.image('busybox')}`, '--', 'sh', '-c', script)
  await firefox.click('.object-line.good', /talker/)

  await t.test('the log follows what the terminal makes the container print', { timeout }, async () => {
    const findRow = (text: RegExp) => firefox.find('.xterm-rows > div', text)
    await pressButton(firefox, 'Logs')
    await firefox.find('[role=log] div', /^started as 1$/)
    await pressButton(firefox, 'Terminal')
    await findRow(/[#$]/)
    await firefox.type(`echo answer $((6 * 7)) | tee /next; mv /next /said; stty size${keys.enter}`)
    await findRow(/^answer\s42/)
    await firefox.find('[role=log] div', /^answer 42$/)
    const rowCount = await firefox.evaluate("document.querySelectorAll('.xterm-rows > div').length")
    await findRow(new RegExp(`^${rowCount}\\s\\d+`))
    await firefox.type(`sh -c "echo sleeping; exec sleep 1000"${keys.enter}`)
    await findRow(/^sleeping/)
    await firefox.press(keys.control, 'c')
    await findRow(/\^C/)
    await firefox.type(`exit${keys.enter}`)
    await firefox.find('.console-foot', /The shell exited with code 130\./)
  })

  await t.test('every view opens', { timeout }, () => visitViews(firefox))

  await t.test('a compressed trace opens', { timeout }, async t => {
    const file = join(home, 'saved.trace.gz')
    await cluster.kabukiOk('trace', 'save', file)
    await firefox.goto(`${(await serve(t, file)).ticketUrl}?trace=${traceName}`)
    await pressButton(firefox, 'Objects')
    await firefox.find('.object-line', /talker/)
  })
}
