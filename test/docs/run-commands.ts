// Runs a page's commands in order in one shell, and compares their output with the page.

import { spawn } from 'node:child_process'
import { chmodSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { delimiter, dirname, join, resolve } from 'node:path'
import { kubectlPath } from '../../build/kubectl-helm-binaries.js'
import { command, kubectlEnv, portStart } from '../e2e/cli-cluster-harness.js'
import { hashToken, matchOutput } from './match-output.js'

const blockSeparator = '\x1e'
const failureMarker = '\x1f'
/** This only ends a command that hangs. A block that computes for a minute takes many on a busy machine. */
const blockMsMax = 900_000
/** Keeps a page's commands away from any other cluster. Without a kubeconfig, kubectl would try localhost:8080. */
const ownClusterOnly = `kubectl() { command kubectl --kubeconfig "\${KUBECONFIG:-$PWD/.kabuki/kubeconfig}" "$@"; }\n`

/** `variablePattern` matches the tokens that may differ from the page. */
export async function runCommandBlocks(t, blocks, variablePattern = hashToken) {
  // npx would bypass the `kabuki` on the test's PATH, which assigns the test's own ports.
  const script = joinBlocks(blocks).replaceAll('npx --no-install kabuki', 'kabuki')
  checkBlockOutputs(t, blocks, await runInShell(t, script), variablePattern)
}

/** Returns a bash script that marks each block and each failed command in its output, for `checkBlockOutputs`. */
export const joinBlocks = (blocks: readonly { readonly lines: readonly string[] }[]): string =>
  [
    `exec 2>&1\nset -E\ntrap 'echo "${failureMarker}$BASH_COMMAND"' ERR`,
    ...blocks.map(({ lines }) => `printf '\\n${blockSeparator}\\n'\n${lines.join('\n')}`)
  ].join('\n')

export function checkBlockOutputs(t, blocks, output: string, variablePattern = hashToken): void {
  const outputs = output.split(`\n${blockSeparator}\n`)
  t.equal(outputs.length, blocks.length + 1, 'every block was run')
  for (const [at, { name = 'README.md', line, shown, fails }] of blocks.entries()) {
    const lines = (outputs[at + 1] ?? '').split('\n')
    const expected = shown.flatMap(text => text.lines)
    const mayFail = fails || expected.some(text => /^(Error|error|Unable)/.test(text))
    if (!mayFail)
      t.strictSame(
        lines.filter(text => text.startsWith(failureMarker)),
        [],
        `${name}:${line}: no command fails`,
        { lines }
      )
    const { missing } = matchOutput(expected, lines, { free: variablePattern })
    if (missing !== undefined) t.fail(`${name}:${line}: the output should contain "${missing}"`, { lines })
  }
}

/**
 * Runs a script and returns all its output. The kabuki on its PATH is the current build, with this test's own ports.
 */
async function runInShell(t, script) {
  const directory = mkdtempSync(join(tmpdir(), 'kabuki-lessons-'))
  const kabuki = join(directory, 'kabuki')
  const ports = `--port ${portStart} --page-port ${portStart + 5}`
  const program = `'${process.execPath}' '${command}' "$@"`
  // If the cluster does not start, the script's process group ends.
  writeFileSync(kabuki, `#!/bin/sh\n[ "$1" = up ] || exec ${program}\n${program} ${ports} || kill 0\n`)
  symlinkSync(resolve('examples'), join(directory, 'examples'))
  chmodSync(kabuki, 0o755)
  const { NODE_OPTIONS: _, KUBECONFIG: _kubeconfig, ...env } = process.env
  const PATH = [directory, dirname(kubectlPath()), env.PATH].join(delimiter)
  const run = script => {
    const stdio = ['ignore', 'pipe', 'inherit']
    const child = spawn('bash', ['-c', ownClusterOnly + script], {
      cwd: directory,
      env: { ...env, ...kubectlEnv(directory), PATH },
      stdio,
      detached: true
    })
    // Kill the whole process group, including the command that hangs.
    const timer = setTimeout(() => process.kill(-child.pid), blockMsMax)
    let output = ''
    child.stdout.setEncoding('utf8').on('data', chunk => {
      output += chunk
      if (chunk.includes(blockSeparator)) timer.refresh()
    })
    return new Promise(done =>
      child.on('close', () => {
        clearTimeout(timer)
        done(output)
      })
    )
  }
  t.teardown(async () => {
    await run('test ! -e .kabuki/control.sock || kabuki down')
    rmSync(directory, { recursive: true, force: true })
  })
  return run(script)
}
