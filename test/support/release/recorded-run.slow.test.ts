// Tests the release check's results with small jobs that go through the real TAP reporter.

import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import t from 'tap'
import { afterFile } from '../after-file.js'
import { formatShare } from '../shares.js'
import { testdir } from '../testdir.js'
import { runRecorded } from './recorded-run.js'
import { formatTable, resultOf, resultOfGates, unallowedSkips } from './results.js'
import { currentRevision, hasSourceChanged } from './revision.js'

const runner = fileURLToPath(new URL('../runner/main.js', import.meta.url))
const scripts = mkdtempSync(join(tmpdir(), 'kabuki-jobs-'))
afterFile(() => rmSync(scripts, { recursive: true }))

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
  const attempts = await runRecorded(jobs, { folder: testdir(t), print })
  for (const [job, result] of rows) t.equal(resultOf([job], attempts), result, job.name)
  t.equal(resultOf([jobs[0], job('never started', '')], attempts), 'not run')
  t.match(formatTable(jobs, attempts), /^skips +not run +0 of 1 .*there is no wine.*there is no go/ms)
})

t.test('a failed job runs again only on another revision, and its failure stays listed', async t => {
  const folder = testdir(t)
  const runs = `${folder}/runs`
  const fix = `${folder}/fix`
  const jobs = [
    job('steady', `fs.appendFileSync(${JSON.stringify(runs)}, 'x'); ${prints('ok 1 - a')}`),
    job('broken', `if (fs.existsSync(${JSON.stringify(fix)})) ${prints('ok 1 - a')}`)
  ]
  t.equal(resultOf(jobs, await runRecorded(jobs, { folder, print, revision: 'aaa' })), 'failed')
  writeFileSync(fix, '')
  t.equal(resultOf(jobs, await runRecorded(jobs, { folder, print, revision: 'aaa', repeatsOlder: true })), 'failed')
  const attempts = await runRecorded(jobs, { folder, print, revision: 'bbb' })
  t.equal(readFileSync(runs, 'utf8'), 'x')
  t.match(formatTable(jobs, attempts), /^broken +passed .*^broken failed on aaa/ms)
})

t.test('a job that lacked a prerequisite runs again on the same revision', async t => {
  const options = { folder: testdir(t), print, revision: 'aaa' }
  const complete = job('needs go', prints('ok 1 - a'))
  await runRecorded([{ ...complete, missing: 'there is no go' }], options)
  t.equal(resultOf([complete], await runRecorded([complete], options)), 'passed')
})

t.test('a pass is kept across commits until its part is repeated, and the table names its commit', async t => {
  const folder = testdir(t)
  const jobs = [job('one', prints('ok 1 - a'), { part: 'pair' }), job('two', prints('ok 1 - a'), { part: 'pair' })]
  await runRecorded(jobs, { folder, print, revision: 'aaa' })

  const kept = await runRecorded(jobs, { folder, print, revision: 'bbb' })
  t.equal(kept.one.length, 1, 'the job does not run again')
  t.match(formatTable(jobs, kept), /^pair +passed +2 of 2 .* aaa$/m)

  const half = await runRecorded([jobs[0]], { folder, print, revision: 'bbb', repeatsOlder: true })
  t.match(formatTable(jobs, half), / aaa$/m, 'a part is as old as its oldest pass')
  const whole = await runRecorded(jobs, { folder, print, revision: 'bbb', repeatsOlder: true })
  t.match(formatTable(jobs, whole), / bbb$/m)
  t.equal(whole.one.length, 2, 'a job that passed on this revision is not repeated')

  const broken = job('one', prints('not ok 1 - a'), { part: 'pair' })
  const failed = await runRecorded([broken], { folder, print, revision: 'ccc', repeatsOlder: true })
  t.match(formatTable(jobs, failed), /^pair +failed +1 of 2 .* bbb$/m, 'an older pass does not hide a failure')
})

t.test('a result is not saved if the source has changed meanwhile', async t => {
  const folder = testdir(t)
  const checkSource = () => {
    throw new Error('changed')
  }
  await t.rejects(runRecorded([job('passes', prints('ok 1 - a'))], { folder, print, checkSource }), /changed/)
  t.strictSame(await runRecorded([], { folder, print }), {})
})

t.test("a job does not inherit the folders that npm chose for the check's own user", async t => {
  t.intercept(process, 'env', { value: { ...process.env, npm_config_cache: 'private' } })
  const jobs = [job('packs', `if (!process.env.npm_config_cache) ${prints('ok 1 - a')}`)]
  t.equal(resultOf(jobs, await runRecorded(jobs, { folder: testdir(t), print })), 'passed')
})

t.test('the jobs of a run share a folder, which a later run on other source does not see', async t => {
  const saved = { folder: testdir(t), print }
  const packs = "fs.writeFileSync(process.env.TEST_RUN_FOLDER + '/tarball', '', { flag: 'wx' });"
  const reads = "fs.readFileSync(process.env.TEST_RUN_FOLDER + '/tarball');"
  for (const revision of ['a', 'b']) {
    const jobs = [packs, reads].map((script, at) => job(revision + at, script + prints('ok 1'), { lane: 'alone' }))
    t.equal(resultOf(jobs, await runRecorded(jobs, { ...saved, revision })), 'passed', revision)
  }
})

t.test('a missing prerequisite counts unless the user allows it', async t => {
  const attempts = { a: [{ missing: ['there is no wine', 'this needs root'] }], b: [{ missing: [] }] }
  t.strictSame(unallowedSkips(attempts), ['there is no wine', 'this needs root'])
  t.strictSame(unallowedSkips(attempts, 'wine'), ['this needs root'])
  t.strictSame(unallowedSkips(attempts, '.'), [])
})

t.test('the table shows gates and reports apart with their shares, and only gates decide the result', async t => {
  const compares = prints(`    # ${formatShare(7, 9, 'cells')}\\nok 1 - a`)
  const jobs = [
    job('races', compares, { isReport: true }),
    job('crashes', prints('not ok 1 - a'), { isReport: true }),
    job('repeats', compares)
  ]
  const attempts = await runRecorded(jobs, { folder: testdir(t), print })
  const rows = formatTable(jobs, attempts).split('\n').slice(0, 8)
  t.strictSame(
    rows.map(row => row.replace(/^(\w+) +(\w+).*/, '$1 $2')),
    [
      'GATE RESULT',
      'repeats passed',
      '  7 of 9 cells (78%) match upstream',
      '',
      'REPORT RESULT',
      'races ran',
      '  7 of 9 cells (78%) match upstream',
      'crashes failed'
    ]
  )
  t.equal(resultOfGates(jobs, attempts), 'passed')
  t.equal(resultOfGates([{ ...jobs[1], isReport: false }], attempts), 'failed')
})

t.test('an edit changes the source, whether it is committed or not', async t => {
  const checkout = testdir(t, { 'code.ts': '' })
  const git = (...args: string[]) =>
    execFileSync('git', ['-c', 'user.name=test', '-c', 'user.email=test@example.com', ...args], { cwd: checkout })
  const commit = () => {
    git('add', '.')
    git('commit', '-m', 'Change')
  }
  git('init', '-q')
  commit()
  const revision = currentRevision(checkout)
  t.notOk(hasSourceChanged(revision, checkout))
  writeFileSync(join(checkout, 'code.ts'), 'changed')
  t.ok(hasSourceChanged(revision, checkout), 'before the commit')
  commit()
  t.ok(hasSourceChanged(revision, checkout), 'after the commit')
})
