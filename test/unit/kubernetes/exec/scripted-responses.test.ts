// Tests which scripted response an exec command gets, and which lists of responses are rejected.

import t from 'tap'
import { findExecAnswer, validateExecAnswers } from '../../../../lib/kubernetes/exec/index.js'

t.test('an exec command gets the first scripted response that matches', async t => {
  const responses = [{ command: 'ctl stop', container: 'main' }, { command: 'stop' }, { container: 'side' }]
  for (const [argv, container, index] of [
    [['ctl', 'stop'], 'main', 0],
    [['sh', '-c', 'ctl stop --now'], 'main', 0],
    [['ctl', 'stop'], 'side', 1],
    [['ctl', 'start'], 'side', 2],
    [['ctl', 'start'], 'main', -1]
  ] as const)
    t.equal(findExecAnswer(responses, argv, container), responses[index], `${argv.join(' ')} in ${container}`)
})

t.test('a malformed list of scripted responses is rejected', async t => {
  for (const [value, expectedError] of [
    [{ stdout: 'ok' }, /must be a list/],
    [['ok'], /answer 1: it must be an object/],
    [[{}, { stdout: true }], /answer 2: stdout must be a string/],
    [[{ code: 1 }], /unknown field "code"/],
    [[{ exitCode: 1.5 }], /exitCode must be a whole number/]
  ] as const)
    t.throws(() => validateExecAnswers(value), expectedError)
})
