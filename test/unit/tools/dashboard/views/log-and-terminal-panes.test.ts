// Tests the models of the log and terminal panes: a pod's containers, log lines and shell exit messages.

import t from 'tap'
import { commandExitStatus } from '../../../../../lib/io/http/index.js'
import {
  containersOf,
  describeShellExit,
  LogLines,
  logLinesMax,
  parseErrorMessage
} from '../../../../../lib/tools/dashboard/views/index.js'
import { logLengthMax, logLineLengthMax } from '../../../../../lib/tools/dashboard/views/objects/log-lines.js'

t.test('the containers of a pod are listed with their state, the default container first', async t => {
  const crashing = {
    name: 'app',
    restartCount: 2,
    state: { waiting: { reason: 'CrashLoopBackOff' } },
    lastState: { terminated: {} }
  }
  const containers = containersOf({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'p', uid: 'u', annotations: { 'kubectl.kubernetes.io/default-container': 'app' } },
    spec: {
      initContainers: [{ name: 'setup' }],
      containers: [{ name: 'proxy' }, { name: 'app' }],
      ephemeralContainers: [{ name: 'd' }]
    },
    status: {
      containerStatuses: [crashing, { name: 'proxy', state: { running: {} } }],
      initContainerStatuses: [{ name: 'setup', state: { terminated: { exitCode: 0, reason: 'Completed' } } }]
    }
  })
  t.strictSame(
    containers.map(({ title, state, run, isRunning, hasPrevious }) => [title, state, run, isRunning, hasPrevious]),
    [
      ['app', 'waiting (CrashLoopBackOff)', 'u/2', false, true],
      ['proxy', 'running', 'u/0', true, false],
      ['setup (init)', 'exited with code 0 (Completed)', 'u/0', false, false],
      ['d (debug)', 'waiting', 'u/0', false, false]
    ]
  )
})

/** Each response consists of the container run from the pod's status, followed by the chunks of text. */
function linesOf(...responses: readonly (readonly [run: string, ...pieces: string[]])[]): string[] {
  const log = new LogLines()
  for (const [run, ...chunks] of responses) {
    log.startResponse(run)
    for (const chunk of chunks) log.take(chunk)
    log.endResponse()
  }
  return log.lines.map(({ text }) => text)
}

t.test('log lines are assembled from overlapping responses without duplicates', async t => {
  const restartNote = 'The container restarted.'
  t.strictSame(
    linesOf(['a', '1 o', 'ne\r\n2 \n3 \u001b[1;31mlast\u001b[0m']),
    ['one', '', 'last'],
    'chunks are joined, colours are removed, and the last line needs no newline'
  )
  t.strictSame(
    linesOf(['a', '1 x\n2 y\n'], ['a', '0 w\n1 x\n2 y\n2 y\n3 z\n']),
    ['x', 'y', 'y', 'z'],
    'repeated lines are skipped after an interruption'
  )
  t.strictSame(linesOf(['a', '5 x\n4 y\n']), ['x', 'y'], 'lines are kept if the clock is set back')
  t.strictSame(
    linesOf(['a', '5 x\n'], ['b', '1 x\n']),
    ['x', restartNote, 'x'],
    'lines are kept if the clock is set back across a restart'
  )
  t.strictSame(
    linesOf(['a', '1 x\n'], ['b', '1 x\n'], ['c', '2 y\n']),
    ['x', restartNote, 'y'],
    'a stale pod status does not duplicate lines'
  )
  t.strictSame(
    linesOf(['a', '1 x\n'], ['a', '2 y\n'], ['b', '2 y\n3 z\n']),
    ['x', restartNote, 'y', 'z'],
    'a restart is detected before the pod status shows it'
  )
  const log = new LogLines()
  for (const text of ['1 x\n2 unfinish', '9 y\n']) {
    log.startResponse('a')
    log.take(text)
  }
  t.strictSame(
    log.lines.map(({ text }) => text),
    ['x', 'Some lines are missing.', 'y'],
    'a note marks missing lines after a long interruption'
  )
})

t.test('a log is limited in line count, line length and total size', async t => {
  const many = linesOf(['a', Array.from({ length: 3 * logLinesMax }, (_, n) => `1 ${n}\n`).join('')])
  t.strictSame([many.length, many.at(-1)], [logLinesMax, String(3 * logLinesMax - 1)])
  const long = 'x'.repeat(logLineLengthMax)
  t.strictSame(linesOf(['a', '1 ', ...Array<string>(9).fill(long), '\n2 next\n']), [`${long}… (truncated)`, 'next'])
  t.equal(linesOf(['a', `1 ${long}\n`.repeat(100)]).join('').length, logLengthMax)
})

t.test('a shell exit is described by its exit code or error', async t => {
  const exitMessage = (end: number | string) =>
    describeShellExit(JSON.stringify(commandExitStatus(end).status), { namespace: 'n', pod: 'p', container: 'c' })
  t.equal(exitMessage(0), 'The shell exited with code 0.')
  t.equal(exitMessage(137), 'The shell exited with code 137.')
  t.match(
    exitMessage('exec: "sh": executable file not found in $PATH'),
    /^This container has no shell.*kubectl debug -it -n n p --target=c/
  )
  t.match(exitMessage('too many commands'), /^Cannot open a shell: .*too many commands$/)
  t.strictSame(['{"kind":"Status","message":"not found"}', 'a sentence\n'].map(parseErrorMessage), [
    'not found',
    'a sentence'
  ])
})
