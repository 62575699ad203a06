// Tests scripts, programs, signals, networking and limits in the simulated shell.

import * as http from 'node:http'
import type * as net from 'node:net'
import t from 'tap'
import type { ExecResult } from '../../../../lib/kubernetes/kubelet/index.js'
import { afterFile } from '../../../support/after-file.js'
import { ShellTest, testTimeoutMs } from './harness.js'

const shell = await ShellTest.start()
afterFile(() => shell.port.kill())

// The archive that `kubectl cp` sends for a directory with the symlinks `bin/f -> ../f` and `h -> /etc/hosts`.
const archiveWithSymlinks =
  'H4sIAAAAAAACA+3WzQoCIRiFYdddhVfg55g/11NRTJuCNOjys1kOQzELJZj32SiuxMP50IhqzlYphGmt5uvCPlrvlA6qg2cuh4fWaqOMHK83+bv840D+HfO/tM8/pRX5p/2n/86Yxjcj/w4vPGUbvf+Sv5v339Ujbel/c6+dwoYZGfv8/9bM/8EOLtb5L+dykvGeS6b/AAAAAAAAAAAAAPDDG1oqx3wAKAAA'

const scripts: [
  name: string,
  script: string | string[],
  stdout: string | RegExp,
  code?: number,
  stderr?: string | RegExp
][] = [
  ['echo', 'echo hello; echo world', 'hello\nworld\n'],
  ['exit code', 'echo a; exit 3; echo b', 'a\n', 3],
  ['the exit code is that of the last command', 'false', '', 1],
  ['an unknown command returns 127', 'nosuch; echo $?', '127\n', 0, 'sh: nosuch: not found\n'],
  [
    '&& and ||',
    'true && echo yes || echo no; false && echo yes || echo no; [ -f /none ] && echo f || echo nf',
    'yes\nno\nnf\n'
  ],
  ['variables and $( )', 'x=$(echo sub); y="<$x>"; echo $y $((2*3)) `echo bt`', '<sub> 6 bt\n'],
  [
    'loops',
    'for i in 1 2; do echo $i; done; n=0; while [ $n -lt 3 ]; do n=$((n+1)); echo n$n; done; until true; do :; done',
    '1\n2\nn1\nn2\nn3\n'
  ],
  [
    'functions',
    'f() { echo "f $1"; return 4; }; f a; echo $?; x=$(f b); echo "[$x]"; f c | tr c C; f d > /tmp/o; cat /tmp/o',
    'f a\n4\n[f b]\nf C\nf d\n'
  ],
  ['nested functions', 'g() { f; }; f() { echo f; }; g; echo "<$(g)>"; g | cat', 'f\n<f>\nf\n'],
  [
    'pipes',
    'for i in 3 1 2; do echo $i; done | sort | while read l; do echo "l$l"; done; ls /etc | grep -c passwd',
    'l1\nl2\nl3\n1\n'
  ],
  [
    'redirections',
    'echo out > /tmp/f; echo more >> /tmp/f; cat < /tmp/f; { echo a; echo b; } > /tmp/g; wc -l < /tmp/g; echo e >&2',
    'out\nmore\n2\n',
    0,
    'e\n'
  ],
  [
    'the standard directories exist and are writable',
    `sh -ec 'touch /var/tmp/ready; [[ "$( cat /var/tmp/ready )" == "" ]]' && touch /opt/a /srv/a /mnt/a /var/lib/a /var/cache/a /usr/local/bin/a && echo ready`,
    'ready\n'
  ],
  ['2>&1', 'ls /none 2>&1 | grep -c none; ls /none 2>/dev/null; (echo s; echo t >&2) 2>&1', '1\ns\nt\n'],
  [
    '2>&1 applies to compound commands',
    'for i in 1; do echo $i; ls /none; done 2>&1; { ls /none; } 2>/dev/null; f() { ls /none; }; f 2>/dev/null; f 2>&1 | grep -c none; echo e',
    /^1\nls: .*\n1\ne\n$/
  ],
  [
    'tar extracts symlinks',
    `mkdir /tmp/b; echo ${archiveWithSymlinks} | base64 -d | gunzip | tar xmf - -C /tmp/b && cd /tmp/b && readlink bin/f h && cat bin/f`,
    '../f\n/etc/hosts\nx\n'
  ],
  ['exec', 'echo a; exec echo b; echo c', 'a\nb\n'],
  [
    'a command name can come from an expansion',
    'f() { echo "f$1"; }; c="echo a"; $c b; set -- $c z; "$@"; x=$("$@" y); echo "<$x>"; g=f; $g 1; $g 2 | cat; $none echo d; $(echo echo) e; exec "$@" !',
    'a b\na z\n<a z y>\nf1\nf2\nd\ne\na z !\n'
  ],
  ['eval', 'x="echo a; echo b"; eval "$x"', 'a\nb\n'],
  ['heredoc', 'cat <<EOF\nhi $((1+1)) $(echo sub)\nEOF\n', 'hi 2 sub\n'],
  ['if, case', 'if [ a = a ]; then echo y; else echo n; fi; case abc in a*) echo a;; *) echo other;; esac', 'y\na\n'],
  ['quotes', `echo 'single $x' "double $HOME" it\\'s`, "single $x double /root it's\n"],
  ['background and wait', 'echo a & wait; (sleep 0.01; echo b) & p=$!; wait $p; echo "c$?"', 'a\nb\nc0\n'],
  ['kill stops a background job', 'sleep 100 & kill $!; wait $!; echo over $?', 'over 143\n'],
  [
    'set -x',
    'set -x; for i in 1 2; do echo $i 2>&1; done; echo off >/tmp/x 2>&1; set +x; cat /tmp/x',
    '1\n2\noff\n',
    0,
    '+ echo 1\n+ echo 2\n+ echo off\n+ set +x\n'
  ],
  ['set -e', 'set -e; false || true; echo on; false; echo off', 'on\n', 1],
  ['sh -ec', ['sh', '-ec', 'echo on; false; echo off'], 'on\n', 1],
  ['arguments', ['/bin/sh', '-c', 'echo $0 $1 $#', 'name', 'a b', 'c'], 'name a b 2\n'],
  [
    '$0',
    'f() { echo $0; }; f; sh -c "echo \\$0" job; sh /opt/run.sh x; echo "echo \\$0 \\$1" | sh -s y',
    'sh\njob\nran x\nsh y\n'
  ],
  ['env', 'A=1; export B=2; env', /^(?=.*^B=2$)(?=.*^HOME=\/root$)(?!.*(^A=|IFS|OPTIND|SHELLOPTS|kabuki|\?=)).*$/ms],
  ['env lists HOME last, because runtimes append it', 'export A=1; env', /^A=1$(.|\n)*^HOME=\/root\n$/m],
  ['env as the command', ['env', '-i', 'A=1', 'sh', '-c', 'echo $A; env | grep -v -e PWD -e SHLVL'], '1\nA=1\n'],
  [
    'printenv',
    'export A=1; printenv A NONE; echo $?; env -u A printenv A; echo $?; A=3 sh -c "printenv A"',
    '1\n1\n1\n3\n'
  ],
  ['set and export -p', 'A=1; set | grep -c kabuki; set | grep ^A=; export -p | grep -c "A="', "0\nA='1'\n0\n", 1],
  ['processes', 'echo $$ $PPID; sh -c "echo \\$\\$ \\$PPID"; sh -c "kill \\$\\$; echo no"; echo $?', '1 0\n2 1\n143\n'],
  [
    'pgrep, pkill and killall find processes by name',
    'sleep 90 & a=$!; sleep 91 & b=$!; pgrep sleep; pgrep -c sleep; pkill -n sleep; wait $b; echo $?; pgrep -a sleep; killall -9 sleep; wait $a; pgrep sleep; echo $?; killall none',
    '2\n3\n2\n143\n2 sleep 90\n1\n',
    1,
    'killall: none: no process killed\n'
  ],
  ['busybox', ['/bin/busybox', 'sh', '-c', 'busybox echo applet'], 'applet\n'],
  ['a command runs without shell expansion', ['echo', 'a  b', '$HOME', "it's"], "a  b $HOME it's\n"],
  ['a script file', ['/opt/run.sh', 'x'], 'ran x\n'],
  ['sh runs a script file', ['sh', '/opt/run.sh', 'y'], 'ran y\n'],
  ['nested shell', 'sh -c "echo in; exit 5"; echo $?', 'in\n5\n'],
  [
    'hostname, uname, whoami, id and pwd describe the container',
    'hostname; uname -sn; whoami; id -u; pwd; echo $HOSTNAME',
    'pod-1\nLinux pod-1\nroot\n0\n/\npod-1\n'
  ],
  ['trap EXIT', 'trap "echo bye" EXIT; echo hi; exit 2', 'hi\nbye\n', 2],
  ['kill $$ and a trap', 'trap "echo got" USR1; kill -USR1 1; echo on', 'got\non\n'],
  ['checking for signals preserves $?', 'trap "" TERM; false; echo $?; true; echo $?', '1\n0\n'],
  ['syntax error', 'echo (', '', 2, /syntax error/],
  ['date', 'date -u +%Y | wc -c; date +%s%3N | grep -c "^[0-9]\\{13\\}$"', '5\n1\n'],
  ['timeout', 'timeout 0.05 sleep 10; echo $?', '143\n'],
  ['seq, awk, sed', `seq 2 | awk '{print $1*2}' | sed s/4/four/`, '2\nfour\n'],
  ['hexdump', 'printf "hi\\n" | hexdump -C', `00000000  68 69 0a${' '.repeat(42)}|hi.|\n00000003\n`],
  [
    'hexdump -e',
    `printf 'ab\\001' | hexdump -n 100 -e '100 "%_p"'; printf 'ab' | hexdump -e '1/1 "%02x "'`,
    'ab.61 62 '
  ],
  [
    'binary output is not corrupted by stderr messages',
    `echo //79 | base64 -d > /tmp/b; dd if=/tmp/b 2>/dev/null | od -An -tx1; dd if=/tmp/b | wc -c`,
    ' ff fe fd\n3\n',
    0,
    /records out/
  ],
  [
    'rm removes a symlink and not its target',
    'mkdir /tmp/r; touch /tmp/r/f; ln -s r /tmp/s; rm /tmp/s; ls /tmp/r; rm /tmp/s; echo $?',
    'f\n1\n',
    0,
    /No such file/
  ],
  [
    'dd',
    'dd if=/dev/zero of=/tmp/d bs=1k count=3 conv=fsync; wc -c < /tmp/d; echo abcdef | dd bs=1 skip=1 count=3 status=none; dd bs=2M',
    '3072\nbcd',
    0,
    '3+0 records in\n3+0 records out\n0+0 records in\n0+0 records out\n'
  ],
  ['mktemp', 'a=$(mktemp) && b=$(mktemp -d /tmp/XXXXXX) && [ -f $a ] && [ -d $b ] && echo made', 'made\n'],
  [
    'sysctl',
    'sysctl kernel.shm_rmid_forced kernel/shm_rmid_forced; sysctl a.b',
    'kernel.shm_rmid_forced = 1\nkernel.shm_rmid_forced = 1\n',
    1,
    /unknown key/
  ],
  [
    'sysctl -w',
    'sysctl -w kernel.shm_rmid_forced=0; cat /proc/sys/kernel/shm_rmid_forced',
    'kernel.shm_rmid_forced = 0\n0\n'
  ],
  ['ulimit', 'ulimit -n 65536 && ulimit -n; ulimit -u', '65536\nunlimited\n'],
  ['free', `free -m | awk '/Mem/ {print $2}'`, '16384\n'],
  [
    'df and mount',
    'df /etc | tail -n1; mount',
    /^overlay +32768 +\d+ .*\/\noverlay on \/ type overlay \(rw,relatime\)\n/
  ],
  [
    'package managers accept only built-in packages',
    'apt-get update && apt-get install -y curl && apk add --no-cache bind-tools; apt-get install mysql-client; echo $?',
    /curl is already the newest version(.|\n)*\n100\n$/,
    0,
    /Unable to locate package mysql-client(.|\n)*downloads nothing/
  ],
  [
    'less, top and watch in a pipe',
    'seq 2 | less; top -b | grep -c "0:00 top -b$"; watch -n 9 echo x & sleep 0.01; kill $!',
    /^1\n2\n1\n/
  ],
  [
    'truncate and fallocate set file sizes',
    'truncate -s 3M /tmp/a; fallocate -l 10 /tmp/b; wc -c < /tmp/a; wc -c < /tmp/b; ls -lh /tmp/a | grep -c 3.0M',
    '3145728\n10\n1\n'
  ],
  ['xargs', 'printf "a b c" | xargs -n1 echo x; echo d | xargs -I{} echo {}{}', 'x a\nx b\nx c\ndd\n'],
  [
    'od and xxd',
    'echo hi | od -An -c; echo hi | od -tx1; echo hi | xxd -p | xxd -r -p',
    '   h   i  \\n\n0000000 68 69 0a\n0000003\nhi\n'
  ],
  [
    '/proc/1 describes the main process',
    `tr '\\0' ' ' < /proc/1/cmdline; tr '\\0' '\\n' < /proc/1/environ | wc -l`,
    /^sh -c tr .* 0\n$/
  ],
  [
    'nc creates a Unix socket',
    'nc -lU /tmp/s & until [ -S /tmp/s ]; do sleep 0.01; done; kill $!; stat -c %F /tmp/s',
    'socket\n'
  ],
  ['an unavailable command suggests an alternative', 'ping -c1 a; echo $?', '127\n', 0, /nc -zv/],
  ['sleep, wrongly', 'sleep abc; echo $?', '1\n', 0, /invalid number/]
]

t.test('scripts produce the expected output and exit codes', async t => {
  const files = {
    '/opt/run.sh': '#!/bin/sh\necho ran $1\n',
    '/proc/sys/kernel/shm_rmid_forced': '1\n'
  }
  for (const [name, script, stdout, code = 0, stderr = ''] of scripts) {
    const result = await shell.runToExit(script, { files })
    if (typeof stdout === 'string') t.equal(result.stdout, stdout, name)
    else t.match(result.stdout, stdout, name)
    t.equal(result.exit?.code, code, `${name}: the exit code matches`)
    if (typeof stderr === 'string') t.equal(result.stderr, stderr, `${name}: stderr matches`)
    else t.match(result.stderr, stderr, `${name}: stderr matches`)
  }
})

t.test('commands run as the given user, and sh and cat wait for input while stdin is open', async t => {
  const user = { uid: 1000, gid: 3000, groups: [2000], podIp: '127.0.0.1' }
  const cases: [string, string, number][] = [
    ['ip -4 addr show eth0 | grep -o "inet [0-9.]*"; ip route', 'inet 127.0.0.1\ndefault via 127.0.0.1 dev eth0\n', 0],
    ['ip link add dummy0 type dummy', '', 2],
    [
      'id; id -G; id -u; hostname -i; echo $HOME',
      'uid=1000 gid=3000 groups=3000,2000\n3000 2000\n1000\n127.0.0.1\n/\n',
      0
    ],
    ['whoami', '', 1]
  ]
  for (const [script, stdout, code] of cases)
    t.hasStrict(await shell.runToExit(script, user), { stdout, exit: { code } }, script)
  for (const argv of [['sh'], ['/bin/bash', '-i'], ['cat']]) {
    t.hasStrict((await shell.runToExit(argv)).exit, { code: 0 }, `${argv} exits when stdin is closed`)
    const id = await shell.startScript(argv, { stdin: true })
    t.strictSame(
      await shell.port
        .askOrThrow('exec', { id, argv: ['echo'], timeoutMs: testTimeoutMs })
        .then(result => (result as ExecResult).code),
      0
    )
    t.equal(shell.outputOf(id).exit, undefined, `${argv} waits for input`)
    await shell.port.askOrThrow('signal', { id, signal: 'SIGKILL' })
    t.hasStrict((await shell.until(id, result => result.exit !== undefined)).exit, { code: 137 })
  }
})

t.test("a script can run the image's program and get its exit code", async t => {
  const volume = { name: 'signs', files: {} }
  await shell.port.askOrThrow('volume', volume)
  const id = await shell.startScript(
    'echo before; own=1; serve a; echo $?; x=$(GIVEN=1 serve b); export GIVEN=2; serve c & until [ -e /signs/go ]; do sleep 0.01; done; kill $!; wait $!; echo $?',
    { programs: ['serve'], mounts: [{ path: '/signs', volume: 'signs' }] }
  )
  await shell.until(id, () => shell.programCalls.length === 3)
  await shell.port.askOrThrow('volume', { ...volume, files: { go: '' } })
  const result = await shell.until(id, ({ exit }) => exit !== undefined)
  t.strictSame(shell.programCalls, [
    'before\n: serve a',
    'before\n3\n: serve b given 1',
    'before\n3\n: serve c given 2',
    'stop'
  ])
  t.hasStrict(result, { stdout: 'before\n3\n143\n', exit: { code: 0 } })
})

t.test('a command name can come from a variable', async t => {
  const cases: [script: string, stdout: string, code: number][] = [
    ['x="echo a b"; $x c; $x | cat; y=$($x d); echo "$y"', 'a b c\na b\na b d\n', 0],
    ['set -- echo "a  b"; "$@"; retry() { "$@" && $1 again; }; retry echo "c  d"', 'a  b\nc  d\nagain\n', 0],
    ['f() { echo "f $#"; }; call() { $1; }; call "f 1 2"; x="f 1"; $x 2 3', 'f 2\nf 3\n', 0],
    [
      `set -u; echo "\${a:-b}" "\${a-}" "\${a:+b}" "\${a:=c}"; f() { [ "\${1:-}" ] || echo no; }; f; sh -uc 'echo "\${d:-e}"'`,
      'b   c\nno\ne\n',
      0
    ],
    ['set -u; echo "$a"', '', 2],
    ['set -u; x=; $x echo none; $x; echo $?; "$x" || echo $?', 'none\n0\n127\n', 0],
    ['x="cd /tmp"; $x; pwd; A=1 $(echo env) | grep ^A=', '/tmp\nA=1\n', 0],
    ['set -e; x="test a = b"; if $x; then echo same; fi; $x; echo not here', '', 1],
    [
      'export A=1; timeout -s 15 -k 1 5 env | grep ^A=; timeout 5 sh -c "exit 3"; echo $?; timeout 0.05 sleep 5; echo $?',
      'A=1\n3\n143\n',
      0
    ],
    ['set -- echo "a  b"; exec "$@"', 'a  b\n', 0],
    ['x="sh -c"; $x "echo in; exit 3"; echo $?', 'in\n3\n', 0]
  ]
  for (const [script, stdout, code] of cases)
    t.hasStrict(await shell.runToExit(script), { stdout, exit: { code } }, script)
  t.hasStrict(await shell.runToExit(['sh', '-c', 'exec "$@"', 'sh', 'echo', 'a  b']), { stdout: 'a  b\n' })
})

t.test('output is streamed as it is written', async t => {
  const scripts = [
    'while true; do date +%s; echo hello; sleep 0.05; done',
    'main() { while true; do echo tick; echo hello; sleep 0.05; done; }; main'
  ]
  for (const script of scripts) {
    const id = await shell.startScript(script)
    const result = await shell.until(id, ({ stdout }) => (stdout.match(/hello/g)?.length ?? 0) >= 4)
    t.ok(result.lines.length >= 4, 'each loop iteration arrives as separate output')
    t.equal(result.exit, undefined)
    t.strictSame(await shell.port.ask('signal', { id, signal: 'SIGKILL' }), { ok: true, value: true })
    t.hasStrict((await shell.until(id, ({ exit }) => exit !== undefined)).exit, { code: 137, signal: 'SIGKILL' })
  }
})

t.test('a script without a trap ignores SIGTERM only if it is PID 1', async t => {
  for (const script of ['echo up; while :; do :; done', 'echo up; tail -f /dev/null', 'echo up; exec sleep 99'])
    for (const seesOthers of [false, true]) {
      const id = await shell.startScript(script, { seesOthers })
      await shell.until(id, result => result.stdout === 'up\n')
      t.equal(await shell.port.askOrThrow('signal', { id, signal: 'SIGTERM' }), seesOthers, script)
      await shell.port.askOrThrow('signal', { id, signal: 'SIGKILL' })
      t.equal((await shell.until(id, result => result.exit !== undefined)).exit.code, seesOthers ? 143 : 137)
    }
})

t.test('signals terminate a script or run its traps', async t => {
  const cases: [string, string, string, object][] = [
    ['echo up; sleep infinity', 'SIGKILL', 'up\n', { code: 137, signal: 'SIGKILL' }],
    [
      'trap "echo bye; exit 7" TERM; echo up; while true; do sleep 0.01; done',
      'SIGTERM',
      'up\nbye\n',
      { code: 7, signal: undefined }
    ],
    ['trap "echo bye; exit 0" TERM INT; echo up; sleep 1000 & wait', 'SIGINT', 'up\nbye\n', { code: 0 }],
    [
      'f() { echo bye; exit 4; }; trap f TERM; echo up; while true; do sleep 0.01; done',
      'SIGTERM',
      'up\nbye\n',
      { code: 4 }
    ],
    [
      'trap "n=1" TERM; echo up; while [ -z "$n" ]; do sleep 0.01; done; echo went on',
      'SIGTERM',
      'up\nwent on\n',
      { code: 0 }
    ]
  ]
  for (const [script, signal, stdout, exit] of cases) {
    const id = await shell.startScript(script)
    await shell.until(id, result => result.stdout === 'up\n')
    await shell.port.askOrThrow('signal', { id, signal })
    const result = await shell.until(id, result => result.exit !== undefined)
    t.equal(result.stdout, stdout, script)
    t.hasStrict(result.exit, exit, script)
  }
  const ignoring = await shell.startScript(
    'trap "" TERM; trap "n=1" INT; echo up; while [ -z "$n" ]; do sleep 0.01; done; echo still'
  )
  await shell.until(ignoring, result => result.stdout === 'up\n')
  for (const signal of ['SIGTERM', 'SIGINT']) await shell.port.askOrThrow('signal', { id: ignoring, signal })
  t.hasStrict(await shell.until(ignoring, result => result.exit !== undefined), {
    stdout: 'up\nstill\n',
    exit: { code: 0 }
  })
  t.strictSame(await shell.port.ask('signal', { id: 99_999, signal: 'SIGTERM' }), { ok: true, value: false })
})

t.test("sleep follows the cluster's clock", async t => {
  const shell = await ShellTest.start() // This shell has no timers of other scripts.
  t.teardown(() => shell.port.kill())
  const id = await shell.startScript('echo up; sleep 3600; date -u +%H; sleep 1d')
  const isSleeping = (): boolean => Number.isFinite(shell.port.dispatcher.dueMs('cluster'))
  await shell.until(id, result => result.stdout === 'up\n' && isSleeping())
  shell.port.setClock(Math.ceil(Date.now() / 86_400_000) * 86_400_000 + 5 * 3_600_000, 1)
  t.hasStrict(await shell.until(id, result => result.stdout.length > 3), { stdout: 'up\n05\n' })
  await shell.port.askOrThrow('signal', { id, signal: 'SIGKILL' })
})

t.test('a sidecar can follow a log file with tail -F', async t => {
  await shell.port.askOrThrow('volume', { name: 'logs', files: {} })
  const mounts = [{ path: '/var/log', volume: 'logs' }]
  const writer = await shell.startScript(
    'i=0; while true; do echo "line $i" >> /var/log/1.log; i=$((i+1)); sleep 0.02; done',
    { mounts }
  )
  const reader = await shell.startScript(['/bin/sh', '-c', 'tail -n+1 -F /var/log/1.log'], { mounts })
  const adapter = await shell.startScript(
    'tail -n+2 -F /var/log/1.log | grep 1 | while read -r a b; do echo "$b: $a"; done',
    { mounts }
  )
  const result = await shell.until(reader, ({ stdout }) => stdout.includes('line 12\n'))
  t.match(result.stdout, /^line 0\nline 1\n/)
  const adapted = await shell.until(adapter, ({ stdout }) => stdout.includes('21: line\n'))
  t.match(
    adapted.stdout,
    /^1: line\n10: line\n11: line\n(1\d: line\n){8}21: line\n/,
    'each line passes through the pipeline exactly once'
  )
  for (const id of [writer, reader, adapter]) await shell.port.askOrThrow('signal', { id, signal: 'SIGKILL' })
})

t.test('wget, curl, nc and the DNS tools reach servers in the cluster', async t => {
  const server = http.createServer((request, response) => {
    if (request.url === '/redirect') response.writeHead(302, { location: '/' })
    else if (request.url === '/missing') response.writeHead(404)
    response.end(`hello ${request.headers.host?.split(':')[0]} ${request.method}`)
  })
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  t.teardown(() => [server.closeAllConnections(), server.close()])
  const { port } = server.address() as net.AddressInfo
  shell.port.addresses.note('TCP', '127.0.0.1', port, port) // Register the listener, as a pod would.
  t.teardown(() => shell.port.addresses.note('TCP', '127.0.0.1', port, null))
  shell.names['web.default.svc.cluster.local'] = ['127.0.0.1']
  const files = {
    '/etc/resolv.conf':
      'nameserver 10.96.0.10\nsearch default.svc.cluster.local svc.cluster.local cluster.local\noptions ndots:5\n'
  }
  const cases: [string, string | RegExp, number, string | RegExp][] = [
    [`wget -qO- http://web:${port}`, 'hello web GET', 0, ''],
    [`wget -O- http://web:${port}/redirect`, 'hello web GET', 0, /Connecting to web:\d+ \(127.0.0.1:\d+\)/],
    [`wget -q web:${port}/page; cat page`, 'hello web GET', 0, ''],
    [`wget -qO- http://web:${port}/missing`, '', 1, /server returned error: HTTP\/1.1 404 Not Found/],
    ['wget -qO- http://nowhere', '', 1, "wget: bad address 'nowhere'\n"],
    ['wget -T 1 -qO- http://web:1', '', 1, /can't connect to remote host .*Connection refused/],
    [`curl -s http://web:${port}`, 'hello web GET', 0, ''],
    [`curl -skN4 --cacert /ca --retry 2 --compressed -XPOST http://web:${port}`, 'hello web POST', 0, ''],
    [`curl -sko /dev/null -w '%{http_code}' http://web:${port}/missing`, '404', 0, ''],
    ['curl -s --retry 1 --retry-delay 1 --retry-connrefused http://web:1; echo $?', '7\n', 0, ''],
    [`curl -q -s --interface 127.0.0.1 --max-time 9 --header 'a: b' web:${port}/`, 'hello web GET', 0, ''],
    ['curl http://nowhere', '', 6, 'curl: (6) Could not resolve host: nowhere\n'],
    ['curl -sS http://web:1', '', 7, /Could not connect to server/],
    [`wget -t 1 -qO- http://web:${port}`, 'hello web GET', 0, ''],
    [`timeout 30 bash -c '</dev/tcp/web/${port}' && echo open`, 'open\n', 0, ''],
    ['bash -c "echo > /dev/tcp/web/1"', '', 1, /\/dev\/tcp\/web\/1: Connection refused/],
    ['bash -c ": < /dev/tcp/nowhere/80"', '', 1, /Name or service not known/],
    [
      `bash -c 'exec 3<>/dev/tcp/web/${port}; printf "GET / HTTP/1.0\\r\\nHost: h\\r\\n\\r\\n" >&3; tail -n1 <&3'`,
      'hello h GET',
      0,
      ''
    ],
    [`: < /dev/tcp/web/${port}`, '', 1, /can't open \/dev\/tcp/],
    [
      `curl -sf http://web:${port}/missing; echo $?; curl -sL -o f -w '%{http_code} ' web:${port}/redirect; cat f`,
      '22\n200 hello web GET',
      0,
      ''
    ],
    [
      `curl -sI web:${port}/redirect | tr -d '\r' | grep -e ^HTTP -e ^Location`,
      'HTTP/1.1 302 Found\nLocation: /\n',
      0,
      ''
    ],
    [`curl -g -q -s --connect-timeout 2 -H 'Host: other' -d a=1 http://web:${port}/`, 'hello other POST', 0, ''],
    [`wget -q --spider -T 5 web:${port} && wget -nv -O f --post-data a web:${port} && cat f`, 'hello web POST', 0, ''],
    ['check="$(dig +notcp +noall +answer +search web A)" && test -n "$check" && echo OK', 'OK\n', 0, ''],
    [`printf 'GET / HTTP/1.0\\r\\n\\r\\n' | nc -v -t -w 30 web ${port} | grep -c hello`, '1\n', 0, /open/],
    [`nc -zv web ${port}`, '', 0, `web (127.0.0.1:${port}) open\n`],
    ['nc -z web 1', '', 1, /Connection refused/],
    [
      'nc -lk -p 8099 -e echo hello & until nc 127.0.0.1 8099 2>/dev/null; do sleep 0.01; done; kill $!',
      'hello\n',
      0,
      ''
    ],
    [
      'echo GET | nc -l 8098 > /tmp/x & until echo mine | nc 127.0.0.1 8098 2>/dev/null; do sleep 0.01; done; wait; cat /tmp/x',
      'GET\nmine\n',
      0,
      ''
    ],
    [`printf 'GET / HTTP/1.0\\r\\n\\r\\n' | nc web ${port} | head -n1`, /^HTTP\/1.1 200/, 0, ''],
    ['nslookup web', /Server:\t\t10.96.0.10\n(.|\n)*Name:\tweb.default.svc.cluster.local\nAddress: 127.0.0.1\n/, 0, ''],
    ['getent hosts web; getent hosts nowhere; echo $?', '127.0.0.1       web.default.svc.cluster.local\n2\n', 0, ''],
    [
      'dig +short web; dig +short +search web; host web',
      '127.0.0.1\nweb.default.svc.cluster.local has address 127.0.0.1\n',
      0,
      ''
    ],
    [
      'dig +short +search _http._tcp.web SRV; dig +search +noall +answer web SRV',
      /^web\.default\S*\t30\tIN\tSRV\t0 100 80 web\.default\S*\.\n$/,
      0,
      ''
    ],
    ['host nowhere; dig +short nowhere MX', 'Host nowhere not found: 3(NXDOMAIN)\n', 0, ''],
    [
      'until nslookup other > /dev/null; do echo waiting; sleep 0.01; done; echo there',
      /^(waiting\n){2,}there\n$/,
      0,
      ''
    ]
  ]
  for (const [script, stdout, code, stderr] of cases) {
    const id = await shell.startScript(script, { files })
    if (script.startsWith('until')) {
      await shell.until(id, result => result.lines.length >= 2)
      shell.names['other.default.svc.cluster.local'] = ['127.0.0.1']
    }
    const result = await shell.until(id, result => result.exit !== undefined)
    t.match(result, { stdout, stderr, exit: { code } }, script)
  }
})

t.test("ss and netstat list the pod's listening ports", async t => {
  const [tcp, all] = ['LISTEN 0 0 0.0.0.0:8097 0.0.0.0:*\n', 'tcp LISTEN 0 0 0.0.0.0:8097 0.0.0.0:*\n']
  const head = 'State Recv-Q Send-Q Local Address:Port Peer Address:Port Process\n'
  const cases: [command: string, stdout: string][] = [
    ['ss -tln', `${head}${tcp}`],
    ['ss -lH', all],
    ['ss -t', head],
    ['ss -ulnH', ''],
    [`ss -ant46 'sport = :8097'`, `${head}${tcp}`],
    [`ss -ant46 'sport = :8096'`, head],
    ['ss -tlnH sport = :8096 or sport = :8097', tcp],
    [`ss -tlnH '( dport = :8097 )'`, ''],
    ['ss -tlnH sport != :8097', ''],
    ['netstat -tln | tail -n 1', 'tcp 0 0 0.0.0.0:8097 0.0.0.0:* LISTEN\n'],
    ['ss -tln dst 10.0.0.1 || echo refused', 'refused\n']
  ]
  const script = cases.map(([command]) => `${command} 2>/dev/null | tr -s ' '; echo --`).join('\n')
  const id = await shell.startScript(
    `nc -lk -p 8097 -e echo & until nc 127.0.0.1 8097 > /dev/null 2>&1; do sleep 0.01; done; ${script}`,
    {
      podIp: '127.0.0.1'
    }
  )
  const { stdout } = await shell.until(
    id,
    result => result.exit !== undefined || result.stdout.split('--\n').length > cases.length
  )
  const result = stdout.split('--\n')
  for (const [i, [command, expected]] of cases.entries()) t.equal(result[i], expected, command)
  await shell.port.askOrThrow('signal', { id, signal: 'SIGKILL' })
})

t.test('a container with NET_ADMIN can add dummy interfaces', async t => {
  const files = { '/proc/1/status': `CapEff:\t${(1 << 12).toString(16).padStart(16, '0')}\n` }
  const cases: [string, string, number][] = [
    [
      'ip link add dummy0 type dummy && ip link show dummy0 | head -n 1; ls /sys/class/net',
      '3: dummy0: <BROADCAST,NOARP> mtu 1500 state DOWN\ndummy0\n',
      0
    ],
    ['ip link add d type dummy; ip link del d; ip link del d', '', 1],
    ['ip link add eth0 type dummy', '', 2],
    ['ip link add name b type bridge', '', 2],
    ['ip addr add 10.0.0.1/24 dev eth0', '', 2]
  ]
  for (const [script, stdout, code] of cases)
    t.hasStrict(await shell.runToExit(script, { files }), { stdout, exit: { code } }, script)
})

t.test('output is rate-limited, and invalid run requests are rejected', async t => {
  const id = await shell.startScript(
    'yes | head -n 0; while :; do echo 0123456789012345678901234567890123456789012345678901234567890123456789; done'
  )
  await shell.until(id, ({ stdout }) => stdout.length > 0)
  const [startMs, before] = [performance.now(), shell.outputOf(id).stdout.length]
  await new Promise(resolve => setTimeout(resolve, 300))
  const rate = (shell.outputOf(id).stdout.length - before) / (performance.now() - startMs)
  t.ok(rate < 2000, `the output rate of ${rate.toFixed()} kB/s is below the limit`)
  await shell.until(id, ({ stdout }) => stdout.length > before)
  t.hasStrict(await shell.port.ask('run', { id, argv: ['true'], env: {}, cwd: '/', hostname: '' }), {
    ok: false,
    error: { code: 'exists' }
  })
  await shell.port.askOrThrow('signal', { id, signal: 'SIGKILL' })
  const run = { id: 5000, env: {}, cwd: '/', hostname: '' }
  t.hasStrict(await shell.port.ask('run', { ...run, argv: [] }), { ok: false, error: { code: 'invalid' } })
  t.hasStrict(await shell.port.ask('run', { ...run, argv: ['/nosuch'] }), {
    ok: false,
    error: { code: 'not found', detail: 'exec: "/nosuch": executable file not found in $PATH' }
  })
  const mounts = [{ path: '/x', volume: 'none' }]
  t.hasStrict(await shell.port.ask('run', { ...run, argv: ['true'], mounts }), {
    ok: false,
    error: { code: 'not found', detail: 'no volume none' }
  })
  t.strictSame(await shell.port.askOrThrow('knows', { name: '/bin/sleep' }), true)
  t.strictSame(await shell.port.askOrThrow('knows', { name: 'java' }), false)
  const exited = await shell.runToExit(['true'])
  t.hasStrict(exited.exit, { code: 0 })
})
