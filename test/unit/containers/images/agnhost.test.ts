// Tests the HTTP responses and the output of the agnhost stand-in.

import t from 'tap'
import { agnhost, runProgram } from './program-harness.js'

t.test('the agnhost server subcommands respond to requests', async t => {
  const { recorded, get } = runProgram(agnhost, undefined, ['netexec', '--http-port=8083', '--udp-port', '8084'])
  t.strictSame([recorded.ports, recorded.socketEvents], [[8083], ['UDP 8084']])
  const responses: Record<string, string> = {
    '/hostname': '200 web-1',
    '/clientip': '200 127.9.2.1:0',
    '/header': '200 {"User-Agent":["curl/8"],"Host":["web"]}',
    '/readyz': '200 ok',
    '/echo?msg=a%20b+c': '200 a b c',
    '/echo?msg=%zz': '200 %zz',
    '/healthz': '200 ',
    '/redirect?location=/x&code=307': '307 <a href="/x">Temporary Redirect</a>.\n\n',
    '/shell?cmd=id': '200 {"output":"/bin/sh -c id"}',
    '/dial?host=hello&port=80&request=hostname&tries=2':
      '200 {"responses":["undefined at hello:80/hostname","undefined at hello:80/hostname"]}',
    '/dial?host=down&port=80&request=x': '200 {"errors":["dial tcp down:80: no answer"]}',
    '/dial?host=hello&port=80': '400 request parameter not specified. <nil>\n',
    '/nothing': '404 404 page not found\n'
  }
  for (const [path, expected] of Object.entries(responses)) t.equal(get(path), expected, path)
  get('/exit?code=4')
  t.strictSame(recorded.exits, [4])

  const alive = runProgram(agnhost, undefined, ['liveness'])
  t.strictSame([alive.recorded.ports, alive.get('/healthz')], [[8080], '200 ok'])
  alive.recorded.passedMs = 10_001
  t.match(alive.get('/healthz'), /^500 error: 10/)

  const health = runProgram(agnhost, undefined, ['grpc-health-checking', '--service', 'a'])
  t.strictSame(
    [health.recorded.ports, health.running.health?.('a'), health.running.health?.('')],
    [[8080, 5000], true, undefined]
  )
  health.get('/make-not-serving')
  t.equal(health.running.health?.('a'), false)

  const book = runProgram(agnhost, undefined, ['guestbook', '--http-port', '6379'])
  t.strictSame(
    [book.get('/set?key=a&value=b%20c'), book.get('/get?key=a')],
    ['200 {"message":"Updated"}', '200 {"data":"b c"}']
  )
  t.match(runProgram(agnhost, undefined, ['guestbook']).get('/guestbook?cmd=get&key=a'), /^417 /)

  const files = runProgram('registry.k8s.io/test-webserver', undefined, undefined, { '/test-pd/a.txt': 'a' })
  t.strictSame(
    [files.get('/test-pd/a.txt'), files.get('/test-pd').slice(0, 3), files.get('/none').slice(0, 3)],
    ['200 a', '301', '404']
  )
  t.strictSame(runProgram(agnhost, undefined, ['serve-hostname']).recorded.ports, [9376])
  t.strictSame(runProgram('docker.io/library/busybox:1', undefined, ['sleep', '5']).recorded.shell, ['sleep', '5'])
})

t.test('the one-shot agnhost subcommands print the expected output and exit', async t => {
  const conf = {
    '/etc/resolv.conf': 'nameserver 1.1.1.1\nsearch a.local b.local\noptions ndots:5\n',
    '/etc/hosts': '127.0.0.1\tlocalhost\n'
  }
  const cases: [args: string, out: string | RegExp, code: number][] = [
    ['dns-suffix', 'a.local,b.local', 0],
    ['dns-server-list', '1.1.1.1', 0],
    ['etc-hosts', '127.0.0.1\tlocalhost', 0],
    ['entrypoint-tester a b', '[/agnhost entrypoint-tester a b]', 0],
    ['connect --timeout=1s nowhere:80', 'DNS: lookup nowhere: no such host', 1],
    ['connect hello', /^UNKNOWN: /, 1],
    ['logs-generator -t 0 -d 1s', 'Invalid total number of lines: 0', 255],
    ['netexec --sctp-port 1', /not supported/, 1],
    ['nonsense', /unknown command "nonsense" for "app": this stand-in supports audit-proxy, connect, /, 1]
  ]
  for (const [args, out, code] of cases) {
    const { recorded } = runProgram(agnhost, undefined, args.split(' '), conf)
    if (typeof out === 'string') t.equal(recorded.out.at(-1), out, args)
    else t.match(recorded.out.at(-1), out, args)
    t.strictSame(recorded.exits, [code], args)
  }
  t.strictSame(runProgram(agnhost, undefined, ['connect', 'hello:80']).recorded.exits, [0])
  t.strictSame(runProgram(agnhost, undefined, ['connect', 'hello:80', '--protocol=udp']).recorded.exits, [0])
  t.match(runProgram(agnhost, undefined, ['logs-generator', '-t', '2', '-d', '1s']).recorded.out, [
    /^I0115 08:00:00.000000 .* 0 GET \/api\/v1\/namespaces\//
  ])
  const mounts = { '/proc/mounts': 'overlay / overlay rw 0 0\ntmpfs /v tmpfs rw 0 0\n', '/v/a': 'hello' }
  const mounted = runProgram(
    agnhost,
    undefined,
    [
      'mounttest',
      '--fs_type=/v/b',
      '--file_perm=/v/a',
      '--file_mode=/v',
      '--file_owner=/v/a',
      '--new_file_0644=/v/b',
      '--file_content=/v/a',
      '--file_content_in_loop='
    ],
    mounts
  )
  t.strictSame(
    [mounted.recorded.out, mounted.recorded.exits],
    [
      [
        'mount type of "/v/b": tmpfs',
        'error writing new file "/v/b": open /v/b: read-only file system',
        'mode of file "/v": drwxr-xr-x',
        'perms of file "/v/a": -rw-r--r--',
        'owner UID of "/v/a": 0',
        'owner GID of "/v/a": 0',
        'content of file "/v/a": hello'
      ],
      [1]
    ]
  )
  const missing = runProgram(agnhost, undefined, ['mounttest', '--file_content=/v/c'], mounts)
  t.strictSame(
    [missing.recorded.out, missing.recorded.exits],
    [['error reading file content for "/v/c": open /v/c: no such file or directory'], [1]]
  )
})
