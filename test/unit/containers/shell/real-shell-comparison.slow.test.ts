// Compares the simulated shell with recorded results from real shells, on snippets like those in the init containers,
// probes and hooks of Helm charts.
//
// Each paragraph of snippets/*.txt is one snippet. It runs in Debian's bash and BusyBox's sh, unless its first line is
// `# bash` or `# ash`. The test compares stdout, the exit code, and whether anything was written to stderr. To record
// new snippets, run this as root on Debian:
//
// KABUKI_RECORD=1 BUSYBOX=/path/to/busybox node dist/test/unit/containers/shell/real-shell-comparison.slow.test.js

import { execFileSync, spawnSync } from 'node:child_process'
import { closeSync, mkdirSync, mkdtempSync, openSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import t from 'tap'
import { afterFile } from '../../../support/after-file.js'
import { ShellTest, testTimeoutMs } from './harness.js'

type Dialect = 'bash' | 'ash'

interface Result {
  readonly stdout: string
  readonly code: number | undefined
  readonly complains: boolean
}

interface Snippet {
  readonly shell: Dialect
  readonly script: string
}

const folder = fileURLToPath(new URL('../../../../../test/unit/containers/shell/snippets/', import.meta.url))
const recordFile = join(folder, 'record.jsonl')
const scripts = ['language.txt', 'programs.txt'].flatMap(name =>
  readFileSync(join(folder, name), 'utf8').trimEnd().split('\n\n')
)
const snippets = scripts.flatMap(text => {
  const [mark = '', only] = /^# (bash|ash)\n/.exec(text) ?? []
  return (only === undefined ? ['bash', 'ash'] : [only]).map(
    shell => ({ shell, script: text.slice(mark.length) }) as Snippet
  )
})

function record(busybox: string): void {
  const top = mkdtempSync(join(tmpdir(), 'kabuki-snippets-'))
  const before = readFileSync(recordFile, 'utf8').split('\n')
  const applets = join(top, 'bin')
  mkdirSync(applets)
  for (const name of execFileSync(busybox, ['--list'], { encoding: 'utf8' }).trim().split('\n'))
    symlinkSync(busybox, join(applets, name))
  const lines = snippets.map(({ shell, script }, at) => {
    const existing = before.find(line => line.startsWith(JSON.stringify({ shell, script }).slice(0, -1)))
    if (existing !== undefined) return `${existing}\n`
    const env = { PATH: shell === 'bash' ? '/usr/bin:/bin' : applets, HOME: '/root', TZ: 'UTC', LC_ALL: 'C' }
    const [out, err] = [join(top, `${at}.out`), join(top, `${at}.err`)]
    const files = [openSync(out, 'a'), openSync(err, 'a')]
    const options = { cwd: mkdtempSync(join(top, 'run-')), env, timeout: testTimeoutMs }
    const { status } = spawnSync(shell === 'bash' ? 'bash' : 'sh', ['-c', script], {
      ...options,
      stdio: ['ignore', ...files]
    })
    for (const file of files) closeSync(file)
    return `${JSON.stringify({ shell, script, stdout: readFileSync(out, 'utf8'), code: status, complains: readFileSync(err).length > 0 })}\n`
  })
  writeFileSync(recordFile, lines.join(''))
  rmSync(top, { recursive: true })
}

if (process.env.KABUKI_RECORD === '1') record(process.env.BUSYBOX ?? '/bin/busybox')

const shell = await ShellTest.start()
afterFile(() => shell.port.kill())

async function runSimulated({ shell: dialect, script }: Snippet): Promise<Result & { readonly stderr: string }> {
  const files = { '/etc/os-release': `ID=${dialect === 'bash' ? 'debian' : 'alpine'}\n` }
  const { stdout, stderr, exit } = await shell.runToExit([dialect === 'bash' ? 'bash' : 'sh', '-c', script], {
    cwd: '/work',
    files
  })
  return { stdout, code: exit?.code, complains: stderr !== '', stderr }
}

t.test('the simulated shell matches the recorded results of real shells', async t => {
  const lines = readFileSync(recordFile, 'utf8').trimEnd().split('\n')
  const recorded = lines.map(line => JSON.parse(line) as Snippet & Result)
  t.ok(scripts.length >= 300, `there are at least 300 snippets (${scripts.length})`)
  t.strictSame(
    recorded.map(({ shell, script }) => ({ shell, script })),
    snippets,
    'record.jsonl covers exactly the current snippets'
  )
  const differences: object[] = []
  const compareRest = async (): Promise<void> => {
    for (let real = recorded.pop(); real !== undefined; real = recorded.pop()) {
      const { stderr, ...ours } = await runSimulated(real)
      if (ours.stdout !== real.stdout || ours.code !== real.code || ours.complains !== real.complains)
        differences.push({ real, ours, stderr })
    }
  }
  await Promise.all(Array.from({ length: 8 }, compareRest))
  for (const difference of differences) t.fail(JSON.stringify(difference), { diagnostic: false })
  t.equal(differences.length, 0)
})
