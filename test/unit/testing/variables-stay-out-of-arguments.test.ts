// Tests that variables with names such as `tls.key` pass a shell. Their values may come from Secrets, so they must not
// become arguments.

import { execFileSync, spawnSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { findTool, preserveVariables } from '../../../lib/testing/run/linux-namespaces.js'
import { skipUnlessLinux } from '../../support/prerequisites.js'
import { testdir } from '../../support/testdir.js'

const skip = skipUnlessLinux || (spawnSync('env', ['-S', 'true']).status !== 0 && 'this needs env -S')
const shell = ['/bin/sh', '-c', 'exec "$@"', 'sh']
const variables = { 'tls.key': `secret 'a' "b"\n\\c \${PLAIN} #=`, '-i': 'secret', '1 empty': '', PLAIN: 'secret' }
const expected = Object.entries(variables)
  .map(entry => entry.join('='))
  .sort()

function variablesSeenWith({
  prefix: [program, ...args],
  env
}: Awaited<ReturnType<typeof preserveVariables>>): string[] {
  const output = execFileSync(program, [...args, findTool('env'), '-0'], { env, encoding: 'utf8' })
  return output
    .split('\0')
    .filter(line => !/^((PWD|SHLVL|_|NODE_V8_COVERAGE)=|$)/.test(line))
    .sort()
}

t.test('the program gets exactly its variables, and no argument contains a value', { skip }, async t => {
  const command = await preserveVariables(shell, variables)
  t.notMatch(command.prefix.join(' '), 'secret')
  t.strictSame(variablesSeenWith(command), expected)
})

t.test('the variables also arrive if env has no -S', { skip }, async t => {
  const oldEnv = join(testdir(t), 'env')
  writeFileSync(oldEnv, `#!/bin/sh\n[ "$1" != -S ] && exec ${findTool('env')} "$@"\n`, { mode: 0o755 })
  t.strictSame(variablesSeenWith(await preserveVariables(shell, variables, oldEnv)), expected)
})

t.test('nothing is added without a shell or without such names', async t => {
  t.strictSame(await preserveVariables([], variables), { prefix: [], env: variables })
  t.strictSame(await preserveVariables(shell, { A: 'b' }), { prefix: shell, env: { A: 'b' } })
})
