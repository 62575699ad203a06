// Tests that Go and Node programs follow the cluster's clock, which skips ahead only while they are idle.

import { execFileSync, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { connect } from 'node:http2'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import t, { type Test } from 'tap'
import { readKubeconfig } from '../../lib/hosts/threads/index.js'
import { explore, type RunningCluster, startCluster } from '../../lib/index.js'
import {
  commandOf,
  crds,
  type PlantedOperator,
  plantedOperators,
  skipReasonFor,
  stepsOf
} from '../mutation/operators/operators.js'
import { skipUnlessLong } from '../support/long.js'
import { testdir } from '../support/testdir.js'

const long = { skip: skipUnlessLong, timeout: 600_000 }
const withGo = { ...long, skip: skipUnlessLong || skipReasonFor('go') }
const hourMs = 3_600_000
const dayMs = 24 * hourMs

t.setTimeout(0)

const kabuki = (...args: string[]): string =>
  execFileSync(process.execPath, ['dist/bundle/kabuki.js', ...args], { encoding: 'utf8' }).trim()
const plantedOf = (bugName: string): PlantedOperator =>
  plantedOperators.find(({ name }) => name === bugName) as PlantedOperator

async function clusterFor(t: Test): Promise<RunningCluster> {
  const cluster = await startCluster()
  t.teardown(() => cluster.stop())
  return cluster
}

async function waitForLog(program: { readonly log: string }, end: string): Promise<string[]> {
  while (!program.log.includes(end)) await sleep(20)
  return program.log.trim().split('\n')
}

const inJavaScript = `
  import { setTimeout as sleep } from 'node:timers/promises'
  const beganMs = performance.now()
  const say = what => console.log(what, Math.floor((performance.now() - beganMs) / 60_000))
  console.log('year', new Date().getUTCFullYear())
  await sleep(${hourMs})
  await (await import('node:fs/promises')).readFile(process.execPath)
  say('computed true')
  say('fetched ' + (await fetch(process.argv[1], { signal: AbortSignal.timeout(30_000) })).ok)
  const socket = (await import('node:net')).connect(new URL(process.argv[1]).port, '127.0.0.1')
  await new Promise(resolve => socket.once('data', resolve).write('GET / HTTP/1.0\\r\\n\\r\\n'))
  say('called')
  for (let i = 0; i < 10; i++) await sleep(50)
  say('polled')
  setInterval(say, ${10 * hourMs}, 'tick')`

async function followsTheClock(t: Test, command: string[], options: { readonly clock?: true }): Promise<void> {
  const slow = createServer((_, response) =>
    setTimeout(() => response.write('slow', () => setTimeout(() => response.end(), 300)), 300)
  ).listen(0, '127.0.0.1')
  await once(slow, 'listening')
  t.teardown(() => slow.close().closeAllConnections())
  const cluster = await clusterFor(t)
  // The middle of a later year is far from both New Year's Eves, whatever the date is today.
  await cluster.advance(Date.UTC(new Date().getUTCFullYear() + 2, 6) - Date.now())
  const { metadata } = await cluster.client.create({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'now' } })
  const url = `http://127.0.0.1:${(slow.address() as AddressInfo).port}`
  const program = await cluster.run([...command, url], { ...options, env: { TZ: 'UTC' } })
  await waitForLog(program, 'year')
  await cluster.advance(dayMs)
  t.strictSame(
    await waitForLog(program, 'tick 12'),
    [
      `year ${metadata.creationTimestamp?.slice(0, 4)}`,
      'computed true 60',
      'fetched true 60',
      'called 60',
      'polled 60',
      'tick 660',
      'tick 1260'
    ],
    "the program's timers fire on time, and no time is skipped while it computes or waits for a response"
  )
  await t.rejects(cluster.clock.scale(2), /a program follows the clock/)
  program.pause()
  await cluster.advance(8 * hourMs)
  program.resume()
  t.match(
    (await waitForLog(program, 'tick 19')).at(-1),
    /^tick 192\d$/,
    'a resumed program sees the time that passed while it was paused'
  )
}

t.test("a Go program follows the cluster's clock, and uses real time without a cluster", withGo, async t => {
  const program = join(testdir(t), 'timers')
  execFileSync('go', ['build', '-buildvcs=false', kabuki('clock', 'go-flag'), '-o', program, '.'], {
    cwd: 'test/e2e/clock'
  })
  const yearBefore = new Date().getFullYear()
  const output = execFileSync(program, { encoding: 'utf8' })
  t.match(output, new RegExp(`^year (${yearBefore}|${new Date().getFullYear()})\nslept 0\n$`))
  await followsTheClock(t, [program], {})
})

t.test(
  'the timeout of a Go test stays in real time, and a sleep in a synctest bubble does not move the clock',
  withGo,
  async t => {
    const program = join(testdir(t), 'stuck')
    execFileSync('go', ['test', '-c', kabuki('clock', 'go-flag'), '-o', program, '.'], { cwd: 'test/e2e/clock' })
    const test = await (await clusterFor(t)).run([program, '-test.timeout=30s'])
    t.match((await waitForLog(test, 'timed out')).slice(0, 2), ['woke 24 true', 'panic: test timed out after 30s'])
  }
)

t.test("a Node program follows the cluster's clock", long, t =>
  followsTheClock(t, [process.execPath, '--input-type=module', '-e', inJavaScript], { clock: true })
)

t.test("a Node program's socket timeouts and date follow the cluster's clock, also when it is reset", long, async t => {
  const cluster = await clusterFor(t)
  const source = `
    const server = require('node:net').createServer().listen(0, '127.0.0.1', () =>
      require('node:net').connect(server.address().port, '127.0.0.1', () => console.log('open')).setTimeout(${hourMs}, () => console.log('timeout')))
    process.on('SIGUSR2', () => console.log('days', Math.round((Date.now() - ${Date.now()}) / ${dayMs}) + 0))`
  const program = await cluster.run([process.execPath, '-e', source], { clock: true })
  await waitForLog(program, 'open')
  await cluster.advance(2 * dayMs)
  process.kill(program.pid as number, 'SIGUSR2')
  t.strictSame(await waitForLog(program, 'days'), ['open', 'timeout', 'days 2'])
  program.clear()
  await cluster.reset({ clock: true })
  process.kill(program.pid as number, 'SIGUSR2')
  t.strictSame(await waitForLog(program, 'days'), ['days 0'])
})

t.test('a leader keeps its Lease against a standby while the clock advances', long, async t => {
  const cluster = await clusterFor(t)
  const leader = await cluster.run(commandOf(plantedOf('ignores-lost-lease'), { isMended: true }), {
    crds,
    clock: true
  })
  const lease = {
    apiVersion: 'coordination.k8s.io/v1',
    kind: 'Lease',
    metadata: { name: 'databases', namespace: 'default' }
  }
  const before = await cluster.client.until(lease, now => now !== undefined)
  await leader.replica()
  await cluster.advance(2 * 60_000)
  const after = await cluster.client.read(lease)
  t.strictSame([after.spec.holderIdentity, leader.exits], [before?.spec.holderIdentity, []])
  t.ok(Date.parse(after.spec.renewTime) - Date.parse(before?.spec.renewTime) > 100_000)
})

t.test(
  "`explore` with the `clock` option reports a program that does not follow the cluster's clock",
  long,
  async t => {
    const operator = plantedOf('crash-skips-second-secret')
    const command = ['env', '-u', 'NODE_OPTIONS', ...commandOf(operator)]
    const { error } = await explore({ steps: stepsOf(operator), crds, command, clock: true })
    t.match(error?.message, /program-1 does not follow the cluster's clock.*kabuki clock go-flag/)
  }
)

t.test('a silently dropped watch connection stops answering pings, and client-go recovers', withGo, async t => {
  const cluster = await clusterFor(t)
  const { ca, cert, key } = readKubeconfig(cluster.kubeconfig)
  const session = connect(cluster.api, { ca, cert, key })
  t.teardown(() => session.destroy())
  const events: string[] = []
  const watch = session.request({ ':path': '/api/v1/secrets?watch=true' })
  await once(watch, 'response')
  watch.on('close', () => events.push('close')).resume()
  const rule = await cluster.chaos.api({ user: 'kubernetes-admin', resource: 'secrets', watch: 'drop' })
  await cluster.settled()
  session.ping(() => events.push('ping'))
  await cluster.settled()
  t.strictSame([await rule.hits(), events], [1, []])

  const operator = plantedOf('early-renewal')
  const report = await explore({
    steps: stepsOf(operator),
    crds,
    command: commandOf(operator, { isMended: true }),
    plans: ['silent:*']
  })
  t.strictSame([report.ok, report.plans.map(({ outcome }) => outcome)], [true, ['passed']], report.text)
})

t.test('a Go test can advance the clock by a day under envtest', withGo, async t => {
  const env = { ...process.env, KUBEBUILDER_ASSETS: kabuki('envtest', '--clock') }
  const args = ['test', kabuki('clock', 'go-flag'), '-vet=off', '-count=1', '-tags=clock', '-run=ADay', '.']
  const { status, stdout, stderr } = spawnSync('go', args, { cwd: 'examples/envtest-go', env, encoding: 'utf8' })
  t.equal(status, 0, stdout + stderr)
  const plain = spawnSync(join(env.KUBEBUILDER_ASSETS, 'kube-apiserver'), { encoding: 'utf8' })
  t.match([plain.status, plain.stderr], [1, /this test was built without the clock/])
})
