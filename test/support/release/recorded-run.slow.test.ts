// Tests the release check's results with small jobs that go through the real TAP reporter.

import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import t from 'tap'
import { afterFile } from '../after-file.js'
import { formatMisses } from '../misses.js'
import { testdir } from '../testdir.js'
import { runRecorded } from './recorded-run.js'
import { attemptsOn, formatTable, resultOf, unallowedSkips } from './results.js'
import { currentRevision, hasSourceChanged, resultsFile } from './revision.js'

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
const savedIn = (folder: string) => ({ file: join(folder, 'results.json'), logFolder: folder })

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
  const attempts = await runRecorded(jobs, { ...savedIn(testdir(t)), print })
  for (const [job, result] of rows) t.equal(resultOf([job], attempts), result, job.name)
  t.equal(resultOf([jobs[0], job('never started', '')], attempts), 'not run')
  t.match(formatTable(jobs, attempts), /^skips +not run +0 of 1 .*there is no wine.*there is no go/ms)
})

t.test('a second run repeats only what has not passed, and still reports the failure', async t => {
  const folder = testdir(t)
  const [runs, fix] = [`${folder}/runs`, `${folder}/fix`]
  const jobs = [
    job('steady', `fs.appendFileSync(${JSON.stringify(runs)}, 'x'); ${prints('ok 1 - a')}`),
    job('flaky', `if (fs.existsSync(${JSON.stringify(fix)})) ${prints('ok 1 - a')}`)
  ]
  t.equal(resultOf(jobs, await runRecorded(jobs, { ...savedIn(folder), print })), 'failed')
  writeFileSync(fix, '')
  const attempts = await runRecorded(jobs, { ...savedIn(folder), print })
  t.equal(readFileSync(runs, 'utf8'), 'x')
  t.match(formatTable(jobs, attempts), /^flaky +passed .*^flaky failed before it passed/ms)
})

t.test('a pass is kept across commits until its part is repeated, and the table names its commit', async t => {
  const folder = testdir(t)
  const first = { commit: 'aaa', source: 'a', node: '24.0.0' }
  const second = { commit: 'bbb', source: 'b', node: '24.0.0' }
  const jobs = [job('one', prints('ok 1 - a'), { part: 'pair' }), job('two', prints('ok 1 - a'), { part: 'pair' })]
  await runRecorded(jobs, { ...savedIn(folder), print, revision: first })

  const kept = await runRecorded(jobs, { ...savedIn(folder), print, revision: second })
  t.equal(kept.one.length, 1, 'the job does not run again')
  t.match(formatTable(jobs, kept), /^pair +passed +2 of 2 .* aaa, Node 24.0.0$/m)
  t.equal(resultOf(jobs, attemptsOn(second, kept)), 'not run', 'the pass is not on the new source')
  t.equal(resultOf(jobs, attemptsOn({ ...first, node: '26.0.0' }, kept)), 'not run', 'nor is it on another Node')

  const half = await runRecorded([jobs[0]], { ...savedIn(folder), print, revision: second, repeatsOlder: true })
  t.match(formatTable(jobs, half), / aaa, /, 'a part is as old as its oldest pass')
  const whole = await runRecorded(jobs, { ...savedIn(folder), print, revision: second, repeatsOlder: true })
  t.match(formatTable(jobs, whole), / bbb, /)
  t.equal(whole.one.length, 2, 'a job that passed on this source is not repeated')

  const broken = job('one', prints('not ok 1 - a'), { part: 'pair' })
  const third = { commit: 'ccc', source: 'c', node: '24.0.0' }
  const failed = await runRecorded([broken], { ...savedIn(folder), print, revision: third, repeatsOlder: true })
  t.match(formatTable(jobs, failed), /^pair +failed +1 of 2 .* bbb, /m, 'an older pass does not hide a failure')
})

t.test('a result is not saved if the source has changed meanwhile', async t => {
  const folder = testdir(t)
  const checkSource = () => {
    throw new Error('changed')
  }
  await t.rejects(
    runRecorded([job('passes', prints('ok 1 - a'))], { ...savedIn(folder), print, checkSource }),
    /changed/
  )
  t.strictSame(await runRecorded([], { ...savedIn(folder), print }), {})
})

t.test("a job does not inherit the folders that npm chose for the check's own user", async t => {
  t.intercept(process, 'env', { value: { ...process.env, npm_config_cache: 'private' } })
  const jobs = [job('packs', `if (!process.env.npm_config_cache) ${prints('ok 1 - a')}`)]
  t.equal(resultOf(jobs, await runRecorded(jobs, { ...savedIn(testdir(t)), print })), 'passed')
})

t.test('the jobs of a run share a folder, which a later run on other source does not see', async t => {
  const saved = { ...savedIn(testdir(t)), print }
  const packs = "fs.writeFileSync(process.env.TEST_RUN_FOLDER + '/tarball', '', { flag: 'wx' });"
  const reads = "fs.readFileSync(process.env.TEST_RUN_FOLDER + '/tarball');"
  for (const source of ['a', 'b']) {
    const revision = { commit: source, source, node: '26.0.0' }
    const jobs = [packs, reads].map((script, at) => job(`${source}${at}`, script + prints('ok 1'), { isSerial: true }))
    t.equal(resultOf(jobs, await runRecorded(jobs, { ...saved, revision })), 'passed', source)
  }
})

t.test('a missing prerequisite counts unless the user allows it', async t => {
  const attempts = { a: [{ missing: ['there is no wine', 'this needs root'] }], b: [{ missing: [] }] }
  t.strictSame(unallowedSkips(attempts), ['there is no wine', 'this needs root'])
  t.strictSame(unallowedSkips(attempts, 'wine'), ['this needs root'])
  t.strictSame(unallowedSkips(attempts, '.'), [])
})

t.test('a known difference from upstream fails no job, but the table reports it as a miss', async t => {
  const compares = (name: string, count: number) =>
    job(name, prints(`    # ${formatMisses(count, 9, 'cells')}\\nok 1 - a`))
  const jobs = [compares('differs', 2), compares('matches', 0)]
  const attempts = await runRecorded(jobs, { ...savedIn(testdir(t)), print })
  t.equal(resultOf(jobs, attempts), 'passed')
  t.match(
    formatTable(jobs, attempts),
    /^differs +missed .*\n {2}2 of 9 cells differ from upstream\nmatches +passed .*$/m
  )
})

t.test('the results of another version do not count', async t => {
  const saved = { ...savedIn(testdir(t)), print }
  await runRecorded([job('passes', prints('ok 1 - a'))], { ...saved, version: '1.0.0' })
  t.strictSame(Object.keys(await runRecorded([], { ...saved, version: '1.0.0' })), ['passes'])
  t.strictSame(await runRecorded([], { ...saved, version: '1.1.0' }), {})
})

t.test('the results are no change of the source, whether they are committed or not', async t => {
  const checkout = testdir(t, { 'code.ts': '' })
  const git = (...args: string[]) =>
    execFileSync('git', ['-c', 'user.name=test', '-c', 'user.email=test@example.com', ...args], { cwd: checkout })
  const commit = () => {
    git('add', '.')
    git('commit', '-m', 'Change')
  }
  const results = join(checkout, resultsFile)
  mkdirSync(dirname(results), { recursive: true })
  writeFileSync(results, '')
  git('init', '-q')
  commit()
  const revision = currentRevision(checkout)
  for (const [file, isSource] of [
    [results, false],
    [join(checkout, 'code.ts'), true]
  ] as const) {
    writeFileSync(file, 'changed')
    t.equal(hasSourceChanged(revision, checkout), isSource, 'before the commit')
    commit()
    t.equal(hasSourceChanged(revision, checkout), isSource, 'after the commit')
  }
})
