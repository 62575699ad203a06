// Tests the output and exit codes of `kabuki check`.

import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import * as path from 'node:path'
import { fileURLToPath } from 'node:url'
import t from 'tap'
import { isLong } from '../../../support/long.js'
import { testdir } from '../../../support/testdir.js'

const command = fileURLToPath(new URL('../../../../bundle/kabuki.js', import.meta.url))
const histories = fileURLToPath(new URL('../../../../../test/unit/tools/checkers/histories/', import.meta.url))
const check = (args: readonly string[], input: string | Buffer = '') =>
  spawnSync(process.execPath, [command, 'check', ...args], { encoding: 'utf8', input, maxBuffer: 1 << 26 })

t.test(
  'the exit code of `kabuki check` tells whether a history passed, violated a guarantee or was undecided',
  async t => {
    const cases: [file: string, code: number, says: RegExp][] = [
      ['store-good.jsonl', 0, /^passed: 6 operations, 1 watches\n$/],
      [
        'watch-back-in-time.jsonl',
        1,
        /unique: a watch sees an event once[\s\S]*smallest failing history found[\s\S]*"partial":true/
      ],
      ['register-new-old-inversion.jsonl', 1, /^violated: 4 operations[\s\S]*takes effect at one instant/],
      ['api-counter-good.jsonl', 0, /^passed: 3 operations\n$/],
      ['api-stale-read.jsonl', 1, /^violated: 3 operations\n\na read without a resourceVersion sees everything/],
      [
        'lease-expires-early.jsonl',
        1,
        /^violated: 7 operations[\s\S]*a lease lives for its time[\s\S]*\(4 lines, valid input/
      ],
      // Reaching the search limit takes half a minute, so this case runs only in `npm run test:long`.
      ...(isLong
        ? ([
            ['store-search-limit-unknown.jsonl', 2, /^unknown: 101 operations[\s\S]*undecided: the search gave up/]
          ] as const)
        : [])
    ]
    for (const [file, code, expectedOutput] of cases) {
      const { status, stdout, stderr } = check([path.join(histories, file)])
      t.equal(status, code, file)
      t.match(stdout, expectedOutput)
      t.equal(stderr, '')
    }
  }
)

t.test('invalid input exits with code 2 and an error message', async t => {
  for (const [args, input, expectedOutput] of [
    [['/nowhere/x.jsonl'], '', /x\.jsonl: no such file/],
    [['-'], 'hello\n', /standard input: line 1: invalid JSON/],
    [['-'], '', /there is no header/],
    [
      ['-'],
      '{"format":"kabuki history","version":1,"kind":"api"}\n{"op":"get","id":-1}\n',
      /standard input: line 2: id: expected a non-negative integer, got -1/
    ],
    [[histories], '', /EISDIR/]
  ] as const) {
    const { status, stdout, stderr } = check(args, input)
    t.equal(status, 2)
    t.match(stderr, expectedOutput)
    t.equal(stdout, '')
  }
})

t.test('files with Windows encodings are accepted, and control characters are escaped in the output', async t => {
  const text = readFileSync(path.join(histories, 'register-new-old-inversion.jsonl'), 'utf8')
  const hostile = text.replaceAll('"client":"', '"client":"\\u001b[2J\\u009b\\u202e').replaceAll('\n', '\r\n')
  for (const encoding of ['utf8', 'utf16le'] as const) {
    const { status, stdout } = check(['-'], Buffer.from(`\ufeff${hostile}`, encoding))
    t.equal(status, 1, encoding)
    t.ok(stdout.includes('\\u001b[2J\\u009b\\u202e'), stdout)
    t.match(stdout, /^[\n -~]+$/)
  }
})

t.test('a history from standard input can be reported as JSON, as HTML and as a trace', async t => {
  const reportPath = path.join(testdir(t), 'page.html')
  const trace = path.join(path.dirname(reportPath), 'history.trace')
  const input = readFileSync(path.join(histories, 'store-stale-read-paused.jsonl'), 'utf8')
  const { status, stdout } = check(['-', '-o', 'json', '--html', reportPath, '--trace', trace], input)
  t.match(readFileSync(trace, 'utf8'), /^\{"what":"trace"[\s\S]*\{"what":"verdict"/)
  t.equal(status, 1)
  const { verdict, operations, violations, smallest } = JSON.parse(stdout)
  t.hasStrict({ verdict, operations }, { verdict: 'violated', operations: 3 })
  t.equal(violations.length, 1)
  const recheck = check(['-'], smallest.map((line: unknown) => JSON.stringify(line)).join('\n'))
  t.equal(recheck.status, 1, 'the minimized history is valid input and still fails')
  t.match(readFileSync(reportPath, 'utf8'), /^<!doctype html>[\s\S]*etcd issue 20418[\s\S]*<\/html>\n$/)
})
