// Tests which files a path selects, and which command and process runs each file.

import { readdirSync, readFileSync } from 'node:fs'
import t from 'tap'
import { selectFiles, selectShard } from './select.js'
import { suitesOf } from './suites.js'
import {
  detectsRoot,
  findTestFiles,
  hasLongTests,
  hasOnlyLongTests,
  isSlow,
  testRoot,
  usesSharedCluster
} from './test-files.js'

t.test('a path selects a folder, a file, or the files that start with it', async t => {
  const log = 'unit/store/raft/log.test.js'
  const logSync = 'unit/store/raft/log-sync.slow.test.js'
  const rafting = 'unit/store/rafting.test.js'
  const files = [log, logSync, rafting]
  const rows = [
    [
      [
        'store/raft',
        'store/raft/',
        'test/unit/store/raft',
        './test/unit/store/raft/',
        'lib/store/raft',
        'store/raft/l'
      ],
      [log, logSync]
    ],
    [
      [
        'store/raft/log',
        'test/unit/store/raft/log.test.ts',
        'dist/test/unit/store/raft/log.test.js',
        'lib/store/raft/log.ts'
      ],
      [log]
    ],
    [['test\\unit\\store\\raft\\log.test.ts'], [log]],
    [['test', '.', 'store', 'store/r'], files],
    [['raft', 'store/raft/none.test.ts', '../store'], []]
  ]
  for (const [paths, expected] of rows) for (const path of paths) t.strictSame(selectFiles(files, path), expected, path)
})

t.test('each file runs in exactly one process', async t => {
  const files = findTestFiles()
  const suites = suitesOf(files)
  t.strictSame(suites.flatMap(({ files }) => files).sort(), files)
  const sharing = suites.map(({ files }) => files).filter(files => files.length > 1 && files[0].startsWith('e2e/'))
  t.strictSame(sharing, [files.filter(usesSharedCluster)], 'end-to-end files share a process only with their cluster')
})

t.test('each file runs in exactly one shard', async t => {
  const files = findTestFiles()
  t.strictSame(['1/3', '2/3', '3/3'].flatMap(shard => selectShard(files, shard)).sort(), files)
  for (const shard of ['0/3', '4/3', '3', '1/0', '']) t.equal(selectShard(files, shard), undefined, shard)
})

t.test("a file that shares its process sets nothing on tap's root, because that would outlast the file", async t => {
  const sharing = suitesOf(findTestFiles()).flatMap(({ files }) => (files.length > 1 ? files : []))
  const changesRoot = (file: string) =>
    /^t\.(teardown|after|before|jobs|plan|end)/m.test(readFileSync(new URL(file, testRoot), 'utf8'))
  t.strictSame(sharing.filter(changesRoot), [], 'use afterFile from test/support/after-file.ts')
})

t.test('the name of a file has at most one suffix', async t => {
  const misnamed = findTestFiles().filter(file => !/^[^.]+(\.slow|\.long)?\.test\.js$/.test(file))
  t.strictSame(misnamed, [])
})

t.test('a file has long tests or detects root if it imports their helper, also through another file', async t => {
  t.ok(hasLongTests('unit/store/raft/safety.test.js'))
  t.ok(hasLongTests('e2e/dns.long.test.js'))
  t.notOk(hasLongTests('unit/io/sockets/port.test.js'))
  t.ok(detectsRoot('unit/io/disk/node.slow.test.js'))
  t.notOk(detectsRoot('unit/store/raft/safety.test.js'))
})

const foldersIn = (parent: string): string[] =>
  readdirSync(parent, { withFileTypes: true })
    .filter(entry => entry.isDirectory())
    .map(({ name }) => `${parent}/${name}`)

t.test('every folder of lib has quick tests', async t => {
  const quick = findTestFiles().filter(file => !isSlow(file) && !hasOnlyLongTests(file))
  const folders = ['lib', 'lib/tools', 'lib/hosts', 'lib/observability'].flatMap(foldersIn)
  t.ok(folders.length > 10)
  for (const folder of folders) t.not(selectFiles(quick, `${folder}/`).length, 0, folder)
})

t.test('the top of lib has at most ten folders', async t => {
  t.ok(foldersIn('lib').length <= 10, 'put a new folder into the group that it belongs to')
})

t.test('the top of test has at most ten entries', async t => {
  t.ok(readdirSync('test').length <= 10, 'put a new test into the folder for its method')
})
