// Runs the commands of docs/guides/write-actors.md in a project that has the packed tarball installed, and compares
// their output with the guide. Also checks that its TypeScript examples compile under `strict`.

import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import * as path from 'node:path'
import t, { type Test } from 'tap'
import { kubectlPath } from '../../build/kubectl-helm-binaries.js'
import { kubectlEnv, portStart } from '../e2e/cli-cluster-harness.js'
import { skipUnlessLong } from '../support/long.js'
import { packInto } from '../support/packed-tarball.js'
import { openChromium, unlessChromium } from '../unit/tools/dashboard/browser.js'
import { matchOutput } from './match-output.js'
import { parsePage } from './parse-page.js'

const long = { skip: skipUnlessLong, timeout: 1_200_000 }
const commandMsMax = 600_000
const pageMsMax = 60_000
const turnMsMax = 0.05
const neverMatches = /(?!)/g
const guide = 'docs/guides/write-actors.md'

t.test('the commands in write-actors.md work with the packed tarball', long, async t => {
  const folder = mkdtempSync(path.join(tmpdir(), 'kabuki-actors-'))
  const project = path.join(folder, 'project')
  mkdirSync(project)
  const { NODE_OPTIONS: _, ...inheritedEnv } = process.env
  const env = {
    ...inheritedEnv,
    ...kubectlEnv(project),
    PATH: [path.dirname(kubectlPath()), inheritedEnv.PATH].join(path.delimiter)
  }
  const shell = (script: string, cwd = project) =>
    new Promise<{ readonly fails: boolean; readonly output: string }>(resolve =>
      execFile('sh', ['-ec', `exec 2>&1\n${script}`], { cwd, env, timeout: commandMsMax }, (error, output) =>
        resolve({ fails: error !== null, output })
      )
    )
  t.teardown(async () => {
    await shell('test ! -e .kabuki/control.sock || npx --no-install kabuki down')
    rmSync(folder, { recursive: true, force: true })
  })
  packInto(folder)
  t.hasStrict(await shell('npm init -y && npm install ../kabuki.tgz typescript'), { fails: false })

  const text = readFileSync(guide, 'utf8')
  // The guide tells the reader to save its example as counter.ts.
  const [counter] = text.match(/(?<=^```ts\n)import .*?(?=^```)/ms)
  writeFileSync(path.join(project, 'counter.ts'), counter)

  let printed = ''
  for (const { line, lines, link, shown, fails } of parsePage(text).blocks) {
    const script = lines.join('\n').replace(/kabuki up .*/, `$& --port ${portStart} --page-port ${portStart + 5}`)
    if (link !== undefined) {
      t.ok(printed.includes(script.slice('npx --no-install '.length)), 'the guide opens the link that was printed')
      await t.test('the playground opens at the failure', unlessChromium, t =>
        checkPlayground(t, script, { cwd: project, env })
      )
      continue
    }
    const ran = await shell(script)
    printed = ran.output
    t.equal(ran.fails, fails, `${guide}:${line} ${fails ? 'fails' : 'succeeds'}`, ran)
    const expected = shown.flatMap(block => block.lines)
    t.equal(
      matchOutput(expected, printed.split('\n'), { free: neverMatches }).missing,
      undefined,
      `${guide}:${line} prints what the guide shows`,
      ran
    )
  }

  t.strictSame(await shell('node_modules/.bin/tsc --strict --noEmit --module nodenext *.ts'), {
    fails: false,
    output: ''
  })
})

async function checkPlayground(t: Test, command: string, options: object): Promise<void> {
  // npx does not forward signals, so the server gets its own process group.
  const server = spawn('sh', ['-c', `${command} --no-open --port ${portStart + 10}`], { ...options, detached: true })
  t.teardown(() => void process.kill(-server.pid))
  const [address] = String(await once(server.stdout, 'data')).split('\n')
  const browser = await openChromium()
  t.teardown(() => browser.close())
  const page = await browser.newPage()
  const pageErrors: string[] = []
  page.on('pageerror', error => pageErrors.push(error.message))
  page.setDefaultTimeout(pageMsMax)
  await page.goto(address)
  await page.getByRole('alert').getByText('always: every write adds one').waitFor()
  // The playground stops at the end of the failing turn, which takes a few microseconds. The URL is updated shortly
  // afterwards.
  const failureMs = Number(/&at=([\d.]+)/.exec(command)[1])
  const isAtFailure = ([fromMs, untilMs]: number[]): boolean => {
    const shownMs = Number(/&at=([\d.]+)&span=/.exec(location.hash)?.[1])
    return shownMs >= fromMs && shownMs < untilMs
  }
  await page.waitForFunction(isAtFailure, [failureMs, failureMs + turnMsMax])
  t.strictSame(pageErrors, [])
}
