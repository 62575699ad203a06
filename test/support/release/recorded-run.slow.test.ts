// Tests the release check's results with small jobs that go through the real TAP reporter.

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import t from 'tap'
import { runRecorded } from './recorded-run.js'
import { attemptsOn, formatTable, resultOf, unallowedSkips } from './results.js'

const runner = fileURLToPath(new URL('../runner/main.js', import.meta.url))
const scripts = mkdtempSync(join(tmpdir(), 'kabuki-jobs-'))
t.teardown(() => rmSync(scripts, { recursive: true }))

function job(name: string, script: string, more = {}) {
  const file = join(scripts, `${name}.cjs`)
  writeFileSync(file, `const fs = require('node:fs'); ${script}`)
  return { part: name, name, command: [process.execPath, runner, file], variables: { CI: '' }, ...more }
}
const prints = (line: string) => `console.log('${line}\\n# { total: 1 }');`
const print = () => {}

t.test('a job passes only if it finishes without a failure or a missing prerequisite', async t => {
  const rows = [
    [job('passes', prints('ok 1 - a')), 'passed'],
    [job('fails', prints('not ok 1 - a')), 'failed'],
    [job('ends early', "console.log('ok 1 - a')"), 'failed'],
    [job('crashes at its end', `${prints('ok 1 - a')} process.exitCode = 1`), 'failed'],
    [job('skips', prints('ok 1 - a # SKIP there is no wine')), 'not run'],
    [job('may skip', prints('ok 1 - a # SKIP this needs root'), { maySkip: /root/ }), 'passed'],
    [job('cannot start', prints('ok 1 - a'), { missing: 'there is no go' }), 'not run']
  ]
  const jobs = rows.map(([job]) => job)
  const attempts = await runRecorded(jobs, { folder: t.testdir(), print })
  for (const [job, result] of rows) t.equal(resultOf([job], attempts), result, job.name)
  t.equal(resultOf([jobs[0], job('never started', '')], attempts), 'not run')
  t.match(formatTable(jobs, attempts), /^skips +not run +0 of 1 .*there is no wine.*there is no go/ms)
})

t.test('a second run repeats only what has not passed, and still reports the failure', async t => {
  const folder = t.testdir()
  const [runs, fix] = [`${folder}/runs`, `${folder}/fix`]
  const jobs = [
    job('steady', `fs.appendFileSync(${JSON.stringify(runs)}, 'x'); ${prints('ok 1 - a')}`),
    job('flaky', `if (fs.existsSync(${JSON.stringify(fix)})) ${prints('ok 1 - a')}`)
  ]
  t.equal(resultOf(jobs, await runRecorded(jobs, { folder, print })), 'failed')
  writeFileSync(fix, '')
  const attempts = await runRecorded(jobs, { folder, print })
  t.equal(readFileSync(runs, 'utf8'), 'x')
  t.match(formatTable(jobs, attempts), /^flaky +passed .*^flaky failed before it passed/ms)
})

t.test('a pass is kept across commits until its part is repeated, and the table names its commit', async t => {
  const folder = t.testdir()
  const first = { commit: 'aaa', source: 'a', node: '24.0.0' }
  const second = { commit: 'bbb', source: 'b', node: '24.0.0' }
  const jobs = [job('one', prints('ok 1 - a'), { part: 'pair' }), job('two', prints('ok 1 - a'), { part: 'pair' })]
  await runRecorded(jobs, { folder, print, revision: first })

  const kept = await runRecorded(jobs, { folder, print, revision: second })
  t.equal(kept.one.length, 1, 'the job does not run again')
  t.match(formatTable(jobs, kept), /^pair +passed +2 of 2 .* aaa, Node 24.0.0$/m)
  t.equal(resultOf(jobs, attemptsOn(second, kept)), 'not run', 'an exact check does not count the pass')
  t.equal(resultOf(jobs, attemptsOn({ ...first, node: '26.0.0' }, kept)), 'not run', 'nor does it count another Node')

  const half = await runRecorded([jobs[0]], { folder, print, revision: second, repeatsOlder: true })
  t.match(formatTable(jobs, half), / aaa, /, 'a part is as old as its oldest pass')
  const whole = await runRecorded(jobs, { folder, print, revision: second, repeatsOlder: true })
  t.match(formatTable(jobs, whole), / bbb, /)
  t.equal(whole.one.length, 2, 'a job that passed on this source is not repeated')

  const broken = job('one', prints('not ok 1 - a'), { part: 'pair' })
  const third = { commit: 'ccc', source: 'c', node: '24.0.0' }
  const failed = await runRecorded([broken], { folder, print, revision: third, repeatsOlder: true })
  t.match(formatTable(jobs, failed), /^pair +failed +1 of 2 .* bbb, /m, 'an older pass does not hide a failure')
})

t.test('a result is not saved if the source has changed meanwhile', async t => {
  const folder = t.testdir()
  const checkSource = () => {
    throw new Error('changed')
  }
  await t.rejects(runRecorded([job('passes', prints('ok 1 - a'))], { folder, print, checkSource }), /changed/)
  t.strictSame(await runRecorded([], { folder, print }), {})
})

t.test("a job does not inherit the folders that npm chose for the check's own user", async t => {
  t.intercept(process, 'env', { value: { ...process.env, npm_config_cache: 'private' } })
  const jobs = [job('packs', `if (!process.env.npm_config_cache) ${prints('ok 1 - a')}`)]
  t.equal(resultOf(jobs, await runRecorded(jobs, { folder: t.testdir(), print })), 'passed')
})

t.test('a missing prerequisite counts unless the user allows it', async t => {
  const attempts = { a: [{ missing: ['there is no wine', 'this needs root'] }], b: [{ missing: [] }] }
  t.strictSame(unallowedSkips(attempts), ['there is no wine', 'this needs root'])
  t.strictSame(unallowedSkips(attempts, 'wine'), ['this needs root'])
  t.strictSame(unallowedSkips(attempts, '.'), [])
})
