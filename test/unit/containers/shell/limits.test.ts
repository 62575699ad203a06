// Tests that the simulated shell reports unsupported features, and that one script cannot bring down another.

import t from 'tap'
import { FileTree, rootOwner } from '../../../../lib/containers/filesystem/in-memory-filesystem.js'
import { programs } from '../../../../lib/containers/shell/node/program-table.js'
import { afterFile } from '../../../support/after-file.js'
import { skipUnlessLong } from '../../../support/long.js'
import { ShellTest, testTimeoutMs } from './harness.js'

const warnings: string[] = []
const recordWarning = ({ name }: Error): void => void warnings.push(name)
process.on('warning', recordWarning)
afterFile(() => void process.off('warning', recordWarning))
const shell = await ShellTest.start()
afterFile(() => shell.port.kill())

t.test('every shell program that takes options rejects an unknown one', async t => {
  // Like the real programs, these treat every argument as an operand.
  const withoutOptions = new Set('echo printf yes true false test [ expr clear stty'.split(' '))
  const ignoring: string[] = []
  for (const name of [...programs.keys()].filter(name => !withoutOptions.has(name))) {
    const { stderr, exit } = await shell.runToExit([name, '--no-such-option', '1'])
    const isAbsent = exit?.code === 127 && /: (there is no|nothing here)/.test(stderr)
    if (!isAbsent && (exit?.code !== 2 || !stderr.includes('--no-such-option is not supported')))
      ignoring.push(`${name}: ${stderr}`)
  }
  t.strictSame(ignoring, [])
})

t.test('an unsupported feature fails with an error that names it', async t => {
  const rows: [script: string, named: string][] = [
    ['select x in a; do :; done', '"select"'],
    ['coproc cat', '"coproc"'],
    ['shopt -s extglob\nrm !(keep)', 'the extended pattern !(...)'],
    ['case a in @(a|b)) ;; esac', 'the extended pattern @(...)'],
    ['shopt -s globstar', 'the option globstar'],
    ['set -o physical', 'option -o physical'],
    ['trap : DEBUG', 'a trap of DEBUG'],
    ['sleep 9 & kill -STOP $!', 'stopping a process (SIGSTOP)'],
    ['fg', 'fg: this builtin'],
    ['read -i x', 'option -i'],
    ['declare -t x', 'option -t'],
    ['echo aa | grep "\\(a\\)\\1"', 'the back-reference \\1 within an expression'],
    ['echo a | sed l', 'the command l'],
    ['awk "BEGIN { gensub(1, 2, 3) }"', 'the function gensub'],
    ['find . -fstype x', '-fstype'],
    ['date +%Q', 'the conversion %Q'],
    ['stat -c %C /', 'the conversion %C'],
    ['dd conv=ucase', 'conv=ucase'],
    ['dig +trace a', 'option +trace'],
    ['curl ftp://a', 'the protocol ftp']
  ]
  for (const [script, feature] of rows) {
    const { stderr, exit } = await shell.runToExit(['bash', '-c', script])
    t.strictSame(
      [exit?.code, stderr.includes(`${feature} is not supported by kabuki's simulated shell`) || stderr],
      [2, true],
      script
    )
  }
})

t.test(
  'a script that exceeds its memory limit is killed without affecting others',
  { skip: skipUnlessLong },
  async t => {
    const bystander = await shell.startScript('x=kept; trap "echo \\$x; exit" TERM; echo up; sleep 1000 & wait')
    await shell.until(bystander, ({ stdout }) => stdout === 'up\n')
    const greedy = [
      'x=a; while :; do x=$x$x; done',
      `x=$(yes | head -c 200000); for i in $(seq 200); do eval "v$i=\\\${x^^}"; done`,
      'x=$(yes | head -c 20000); while :; do a+=("$x"); done',
      'x=$(yes)',
      'f() { f "$1$1"; }; f a',
      'printf "%999999999d" 1',
      'yes 0123456789012345678901234567890123456789 | sort',
      'tail -n 1 /dev/zero',
      'awk "BEGIN { s = 1; while (1) s = s s }"',
      'echo a | sed ":a; h; G; ba"'
    ]
    for (const script of greedy) {
      const { exit, stderr } = await shell.runToExit(['bash', '-c', script], { memoryBytesMax: 1 << 20 })
      t.hasStrict(exit, { code: 137, isOutOfMemory: true }, script)
      t.match(stderr, /^Out of memory: .* 1 MiB, the container's limit\n$/)
    }
    const probe = await shell.port.askOrThrow('exec', {
      id: bystander,
      argv: ['sh', '-c', 'printf "%999999999d" 1'],
      timeoutMs: testTimeoutMs
    })
    t.equal(probe.code, 137, 'an exec that runs out of memory is killed without its container')
    t.match(Buffer.from(probe.stderr).toString(), /128 MiB, what kabuki's simulated shell allows/)
    await shell.port.askOrThrow('signal', { id: bystander, signal: 'SIGTERM' })
    t.equal((await shell.until(bystander, ({ exit }) => exit !== undefined)).stdout, 'up\nkept\n')
    const steady = await shell.runToExit(
      'x=$(yes | head -c 50000); for i in $(seq 40); do f() { local y=$x; }; f; z=$(echo "$x"); done',
      {
        memoryBytesMax: 4 << 20
      }
    )
    t.strictSame(steady.exit, { code: 0 }, 'freed memory does not count towards the limit')
  }
)

t.test('a runaway script fails with an error or can be killed', { skip: skipUnlessLong }, async t => {
  const rows: [script: string, said: RegExp][] = [
    ['f() { f; }; f', /maximum nesting level exceeded/],
    ['x=x; echo $((x))', /recursion level exceeded/],
    ['while :; do sleep 1000 & done', /can't fork: a container may have 512 processes/],
    ['echo {1..99999999}', /braces may make 100000 words/],
    [`echo ${'$('.repeat(500)}`, /nesting deeper than 200 levels/],
    ['yes > /tmp/f', /No space left on device/],
    ['touch $(printf "%0300d" 1)', /File name too long/]
  ]
  for (const [script, expected] of rows) {
    const { stderr, exit } = await shell.runToExit(['bash', '-c', script])
    t.match(stderr, expected)
    t.not(exit?.code, 0)
  }
  for (const script of [
    'while :; do :; done',
    'awk "BEGIN { for (;;); }"',
    'echo | sed ":a; ba"',
    'cat /dev/zero > /dev/null'
  ]) {
    const id = await shell.startScript(`echo up; ${script}`)
    await shell.until(id, ({ stdout }) => stdout === 'up\n')
    await shell.port.askOrThrow('signal', { id, signal: 'SIGKILL' })
    t.equal((await shell.until(id, ({ exit }) => exit !== undefined)).exit?.code, 137, script)
  }
  const hard = `x=${'a'.repeat(60)}; echo $x | grep -E '(a*)*b'; case $x in ${'*a'.repeat(25)}b) ;; *) echo over;; esac`
  t.equal((await shell.runToExit(hard)).stdout, 'over\n', 'no pattern takes exponential time')
})

t.test('a filesystem in memory has a bounded number of files', async t => {
  const tree = new FileTree(1, () => 0)
  const add = (name: string): unknown => tree.enter(tree.root, name, tree.newFile(rootOwner, 0o644))
  for (let at = 0; at < 65_536; at++) add(String(at))
  t.throws(() => add('more'), { code: 'ENOSPC' })
  tree.remove(tree.root, '0')
  t.doesNotThrow(() => add('more'))
})

t.test("envsubst, jq, special files and signals to the image's program work", async t => {
  const rows: [script: string, stdout: string][] = [
    [`export A=1 B=2; echo '$A \${B} $C' | envsubst; echo '$A $B' | envsubst '$A'`, '1 2 \n1 $B\n'],
    [
      `echo '{"a":{"b":"é"}}' | jq -r .a.b; jq -nc --arg v '"x' --argjson n 1 '{v: $v, n: $n}'`,
      'é\n{"v":"\\"x","n":1}\n'
    ],
    ['echo hook > /proc/1/fd/1; ln -s /dev/stdout /tmp/log; echo linked >> /tmp/log', 'hook\nlinked\n'],
    ['exec > >(tee /tmp/log) 2>&1; echo first; echo last', 'first\nlast\n'],
    ['echo x > /dev/full || echo failed', 'failed\n']
  ]
  for (const [script, stdout] of rows) t.equal((await shell.runToExit(['bash', '-c', script])).stdout, stdout, script)
  const id = await shell.startScript(['sleep', 'infinity'], { standsFor: ['nginx'] })
  const hook = await shell.port.askOrThrow('exec', { id, argv: ['pkill', '-HUP', 'nginx'], timeoutMs: testTimeoutMs })
  t.strictSame(
    [hook.code, shell.programCalls, shell.outputOf(id).exit],
    [0, ['SIGHUP'], undefined],
    "a signal reaches the image's program"
  )
  const probes = Array.from({ length: 30 }, () =>
    shell.port.askOrThrow('exec', { id, argv: ['sh', '-c', 'sleep 0.01 & sleep 0.01'], timeoutMs: testTimeoutMs })
  )
  await Promise.all(probes)
  t.strictSame(warnings, [], 'many concurrent waits cause no Node warnings')
})
