// Asks real shells what they complete with the scripts of `kabuki completion`.

import { execFileSync, spawnSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import * as path from 'node:path'
import t from 'tap'
import { skipUnlessLong } from '../support/long.js'
import { skipUnlessUnixShell } from '../support/prerequisites.js'
import { testdir } from '../support/testdir.js'
import { command, runNode } from './cli-cluster-harness.js'

const cases = {
  'kabuki cha': 'chaos',
  'kabuki help dash': 'dashboard',
  'kabuki chaos part': 'partition',
  'kabuki chaos kill store --pow': '--power',
  'kabuki chaos run --jun': '--junit',
  'kabuki up --detach --runtime ru': 'runc',
  'kabuki status -o js': 'json',
  'kabuki completion zs': 'zsh',
  'kabuki chaos run --sim dead': 'dead-node.yaml',
  'kabuki up -- dead': 'dead-node.yaml'
}
const lines = Object.keys(cases)

/**
 * Types each line and a Tab into a terminal, and prints the last argument that the command gets. zsh provides the
 * terminal.
 */
const typeInto = (shell, setup) => `
  zmodload zsh/zpty
  zpty shell ${shell}
  zpty -w shell '${setup}; source ./script; kabuki() { echo "\${@: -1}" >>words; }; echo $((6 * 7))done'
  zpty -r shell output '*42done*'
  for line in ${lines.map(line => `'${line}'`).join(' ')}; do
    zpty -w shell "$line"$'\\t''; echo $((6 * 7))done'
    zpty -r shell output '*42done*'
  done
  zpty -d shell
  cat words`

t.test('bash completes commands, flags and values without a terminal', { skip: skipUnlessUnixShell }, async t => {
  const script = `${(await runNode([command, 'completion', 'bash'])).stdout}
    handler=$(complete -p kabuki); handler=\${handler#*-F }
    for COMP_LINE; do
      COMP_WORDS=($COMP_LINE); COMP_CWORD=$((\${#COMP_WORDS[@]} - 1)); COMP_POINT=\${#COMP_LINE}
      \${handler%% *} kabuki "\${COMP_WORDS[COMP_CWORD]}" "\${COMP_WORDS[COMP_CWORD - 1]}"; echo "$COMPREPLY"
    done`
  const typed = lines.filter(line => !line.endsWith('dead'))
  const output = execFileSync('bash', ['-c', script, 'bash', ...typed], { encoding: 'utf8' })
  t.strictSame(
    output.trim().split('\n'),
    typed.map(line => cases[line])
  )
})

const shells = {
  bash: ['zsh', '-fc', typeInto('bash --norc', 'unset HISTFILE')],
  zsh: ['zsh', '-fc', typeInto('zsh -f', 'autoload compinit; compinit -uD')],
  fish: ['fish', '-Nc', `source script; ${lines.map(line => `complete -C '${line}' | head -n 1`).join('; ')}`],
  powershell: [
    ...['pwsh', '-NoProfile', '-Command', 'Get-Content script | Out-String | Invoke-Expression;'],
    ...lines.map(line => `(TabExpansion2 '${line}' ${line.length}).CompletionMatches.ListItemText;`)
  ]
}

for (const [shell, [program, ...args]] of Object.entries(shells)) {
  const env = { ...process.env, TERM: 'vt100', POWERSHELL_TELEMETRY_OPTOUT: '1', POWERSHELL_UPDATECHECK: 'Off' }
  const skip =
    (shell === 'bash' || shell === 'zsh' ? skipUnlessUnixShell : skipUnlessLong) ||
    (spawnSync(program, ['--version'], { env }).status !== 0 && `needs ${program}`)
  t.test(`${shell} completes commands, flags, values and files`, { skip }, async t => {
    const cwd = testdir(t, { 'dead-node.yaml': '' })
    writeFileSync(path.join(cwd, 'script'), (await runNode([command, 'completion', shell])).stdout)
    const output = execFileSync(program, args, { cwd, env, encoding: 'utf8', timeout: 120_000 })
    t.strictSame(output.trim().split(/\r?\n/), Object.values(cases))
  })
}
