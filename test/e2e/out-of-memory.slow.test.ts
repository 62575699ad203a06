// Tests that a simulation which runs out of memory ends without a verdict, and with its reports.

import { readFileSync, writeFileSync } from 'node:fs'
import * as path from 'node:path'
import t from 'tap'
import { skipUnlessLong } from '../support/long.js'
import { testdir } from '../support/testdir.js'
import { command, runNode } from './cli-cluster-harness.js'

const folder = testdir(t)
const junit = path.join(folder, 'junit.xml')
const outOfMemory = /the simulation ran out of memory \(200 MB\)/
const run = (...args: string[]) => runNode([command, ...args], { NODE_OPTIONS: '--max-old-space-size=200' })

function write(name: string, text: string): string {
  writeFileSync(path.join(folder, name), text)
  return path.join(folder, name)
}

const leak = 'const kept = []; for (;;) kept.push(new Array(100_000).fill(kept.length))'
write(
  'leaky.ts',
  `import { defineController } from 'kabuki/actors'
export default defineController({ name: 'leaky', for: { apiVersion: 'v1', kind: 'Namespace' }, *reconcile() { ${leak} } })`
)
const experiment = write(
  'leaky.yaml',
  'cluster: { nodes: 1, stores: 1 }\ncontrollers: [leaky.ts]\nsteps: [{ wait: 10s }, { expect: { get: nodes, count: 1 } }]'
)

t.test('`chaos run --sim` exits with 2, and writes its JSON and JUnit reports', async t => {
  const { code, stdout, stderr } = await run('chaos', 'run', experiment, '--sim', '--junit', junit, '-o', 'json')
  t.equal(code, 2)
  t.match(stderr, outOfMemory)
  t.hasStrict(JSON.parse(stdout), { result: 'error', host: 'simulator' })
  t.match(readFileSync(junit, 'utf8'), outOfMemory)
})

t.test('a study without a result exits with 2', { skip: skipUnlessLong }, async t => {
  const { code, stdout, stderr } = await run('study', experiment, '--seeds', '1')
  t.equal(code, 2)
  t.match((stdout + stderr).replaceAll(/\s+/g, ' '), outOfMemory)
})

t.test('a traced seed of `sim` exits with 2', { skip: skipUnlessLong }, async t => {
  const system = write(
    'system.ts',
    `import { defineSystem, start } from 'kabuki/actors'
const leaky = { init() { ${leak} }, on: {} }
export default defineSystem({ machines: { a: { leaky: start(leaky) } }, always: { holds: () => true } })`
  )
  const { code, stdout } = await run('sim', system, '--trace', path.join(folder, 'trace'), '--junit', junit)
  t.equal(code, 2)
  t.match(stdout.replaceAll(/\s+/g, ' '), outOfMemory)
  t.match(readFileSync(junit, 'utf8'), outOfMemory)
})
