// Tests image names, command overrides, and the stand-in programs that have no test file of their own.

import t from 'tap'
import {
  argvOf,
  imageOf,
  parseImage,
  resolveImage,
  withoutEntrypointScript
} from '../../../../lib/containers/images/index.js'
import { commandKind } from '../../../../lib/containers/images/redis/commands.js'
import { formatReply } from '../../../../lib/containers/images/redis/protocol.js'
import { bootstrapObjectsFor } from '../../../../lib/containers/images/unknown/create-install-time-secrets.js'
import { withCaBundle } from '../../../../lib/containers/images/webhook-certgen.js'
import { applyResourceLimits } from '../../../../lib/containers/stand-in/container.js'
import { agnhost, runProgram, runSync } from './program-harness.js'

t.test('image references are parsed and normalized', async t => {
  const digest = `sha256:${'a'.repeat(64)}`
  const cases: Record<string, string | undefined> = {
    nginx: 'docker.io/library/nginx latest ',
    'nginx:1.27': 'docker.io/library/nginx 1.27 ',
    'bitnami/redis': 'docker.io/bitnami/redis latest ',
    'registry.k8s.io/pause:3.10': 'registry.k8s.io/pause 3.10 ',
    'localhost:5000/a/b': 'localhost:5000/a/b latest ',
    [`nginx@${digest}`]: `docker.io/library/nginx  ${digest}`,
    [`nginx:1@${digest}`]: `docker.io/library/nginx 1 ${digest}`,
    'index.docker.io/library/nginx': 'docker.io/library/nginx latest ',
    'nginx:': undefined,
    'nginx:a b': undefined,
    Nginx: undefined,
    'a//b': undefined,
    '-a': undefined,
    'nginx@sha256:12': undefined,
    '': undefined
  }
  for (const [text, expected] of Object.entries(cases)) {
    const found = parseImage(text)
    t.equal(found && `${found.repository} ${found.tag} ${found.digest}`, expected, text)
  }
})

t.test("an image name resolves to a stand-in, a user's module, a simulated image or an error", async t => {
  const modules = [{ name: 'example.com/own:2', url: 'file:///own.mjs' }]
  const cases: [string, 'refuse' | 'simulate', object][] = [
    ['nginx', 'refuse', { ok: true, image: 'docker.io/library/nginx:latest', simulated: false }],
    ['nginx:any-tag', 'refuse', { ok: true, image: 'docker.io/library/nginx:any-tag' }],
    ['nginx:does-not-exist', 'refuse', { ok: false, reason: 'ErrImagePull' }],
    ['mirror.gcr.io/library/nginx:1.161', 'simulate', { ok: false, reason: 'ErrImagePull' }],
    ['gcr.io/google-samples/kubernetes-bootcamp:v10', 'refuse', { ok: false, reason: 'ErrImagePull' }],
    ['example.com/any:nonexistent', 'simulate', { ok: false, reason: 'ErrImagePull' }],
    ['busybox:v10', 'refuse', { ok: true }],
    ['example.com/own:2', 'refuse', { ok: true, image: 'example.com/own:2', simulated: false }],
    ['example.com/own:3', 'refuse', { ok: false, reason: 'ErrImagePull' }],
    ['example.com/own:3', 'simulate', { ok: true, simulated: true }],
    ['nginx:-', 'simulate', { ok: false, reason: 'InvalidImageName' }]
  ]
  for (const [text, unknown, expected] of cases)
    t.hasStrict(
      resolveImage(text, modules, unknown),
      expected,
      `${text} resolves correctly with --unknown-images ${unknown}`
    )
})

t.test('all mirrored names of an image resolve to the same stand-in', async t => {
  const cases: Record<string, string> = {
    busybox:
      'docker.io/busybox index.docker.io/library/busybox registry.k8s.io/busybox:1.27.2 k8s.gcr.io/busybox gcr.io/google_containers/busybox ' +
      'gcr.io/google-containers/busybox:latest registry.k8s.io/e2e-test-images/busybox:1.29-4 public.ecr.aws/docker/library/busybox ' +
      'mirror.gcr.io/library/busybox:1 harbor.example.com/hub/library/busybox',
    nginx:
      'registry.k8s.io/nginx-slim:0.8 k8s.gcr.io/nginx-slim:0.8 mirror.gcr.io/library/nginx nginxinc/nginx-unprivileged',
    pause: 'registry.k8s.io/pause:3.10 k8s.gcr.io/pause-amd64:3.1 gcr.io/google_containers/pause',
    'quay.io/jetstack/cert-manager-startupapicheck': 'quay.io/jetstack/cert-manager-ctl:v1.14.0',
    agnhost:
      'registry.k8s.io/e2e-test-images/agnhost:2.47 k8s.gcr.io/e2e-test-images/agnhost gcr.io/kubernetes-e2e-test-images/agnhost'
  }
  for (const [name, texts] of Object.entries(cases)) {
    const expected = imageOf(name === 'pause' || name === 'agnhost' ? `registry.k8s.io/${name}:1` : name, [])
    for (const text of texts.split(' ')) {
      t.hasStrict(resolveImage(text, [], 'refuse'), { ok: true, simulated: false }, text)
      t.equal(imageOf(text, []), expected, `${text} resolves to ${name}`)
    }
  }
  for (const text of ['example.com/busybox', 'localhost:5000/nginx', 'someone/busybox'])
    t.hasStrict(resolveImage(text, [], 'refuse'), { ok: false }, text)
})

t.test('command and args override ENTRYPOINT and CMD as in Kubernetes', async t => {
  const image = { entrypoint: ['/entry'], cmd: ['default'] }
  t.strictSame(argvOf(image, undefined, undefined), ['/entry', 'default'])
  t.strictSame(argvOf(image, undefined, ['arg']), ['/entry', 'arg'])
  t.strictSame(argvOf(image, ['own'], undefined), ['own'])
  t.strictSame(argvOf(image, ['own'], ['arg']), ['own', 'arg'])
  t.strictSame(
    withoutEntrypointScript(['/docker-entrypoint.sh', 'nginx', '-g', 'x']),
    ['nginx', '-g', 'x'],
    "an entrypoint script is omitted from the process's command line"
  )
  t.strictSame(withoutEntrypointScript(['/entry', 'x']), ['/entry', 'x'])
})

t.test('a simulated unknown image listens on its declared and well-known ports', async t => {
  const { running, recorded } = runProgram('docker.io/library/mysql:8')
  t.strictSame(recorded.socketEvents, ['TCP 8080', 'TCP 3306'])
  const send = (text: string, isOver = false) => {
    const at = { address: '127.9.2.1', port: 8080 }
    const response = running.onData?.({
      connection: 1,
      transport: 'TCP',
      listener: at,
      client: at,
      bytes: new TextEncoder().encode(text),
      isOver
    })
    return response !== undefined && 'bytes' in response
      ? `${new TextDecoder().decode(response.bytes).slice(0, 15)} ${response.hangsUp}`
      : ''
  }
  t.equal(send(''), ' false', 'a connection without data stays open')
  t.equal(send('GET / HTTP/1.1\r\nhost: a\r\n\r\n'), 'HTTP/1.1 200 OK true')
  t.equal(send('\u0016\u0003'), ' reset', 'a TLS handshake is reset if there is no certificate')
  t.equal(send('', true), ' true')

  const flags = ['--web.cert-file=/tls/cert', '--web.key-file=/tls/key']
  const webhook = runProgram('example.com/operator:1', undefined, flags, { '/tls/cert': 'c', '/tls/key': 'k' })
  t.strictSame(
    [webhook.recorded.ports, webhook.recorded.socketEvents],
    [[8080], []],
    'a simulated container serves TLS with the certificate that its flags name'
  )
  const mounts = {
    '/tmp/metrics-certs/tls.crt': 'm',
    '/tmp/metrics-certs/tls.key': 'm',
    '/tmp/serving/tls.crt': 'new',
    '/tmp/serving/tls.key': 'k'
  }
  const mounting = runProgram('example.com/operator:1', undefined, [], mounts)
  t.strictSame(
    mounting.recorded.ports,
    [8080],
    'a simulated container serves TLS with the certificate in a mounted Secret'
  )
  runSync(mounting.running.onVolumeChanged?.() ?? {})
  t.strictSame(mounting.recorded.socketEvents, [], 'an unchanged certificate is not reloaded')
  mounts['/tmp/serving/tls.crt'] = 'newer'
  runSync(mounting.running.onVolumeChanged?.() ?? {})
  t.strictSame(mounting.recorded.socketEvents, ['8080 shows newer'], 'a renewed certificate is reloaded')
  const review = (kind: string, request: object): unknown => {
    const body = new TextEncoder().encode(JSON.stringify({ kind, request: { uid: 'u1', ...request } }))
    return JSON.parse(String(webhook.responseTo('/review', { method: 'POST', body }).body))
  }
  t.hasStrict(review('AdmissionReview', {}), { kind: 'AdmissionReview', response: { uid: 'u1', allowed: true } })
  t.hasStrict(review('ConversionReview', { desiredAPIVersion: 'a/v2', objects: [{ apiVersion: 'a/v1', spec: 1 }] }), {
    response: { uid: 'u1', result: { status: 'Success' }, convertedObjects: [{ apiVersion: 'a/v2', spec: 1 }] }
  })
  t.match(
    webhook.get('/apis/external.metrics.k8s.io/v1beta1'),
    /^200 .*"resources":\[\]/,
    'a simulated container serves empty discovery for an aggregated API group'
  )
  t.match(
    webhook.get('/apis/metrics.k8s.io/v1beta1'),
    /^503/,
    'a simulated container returns 503 for metrics.k8s.io, which kabuki serves itself'
  )
})

t.test('simulated images of well-known projects create their bootstrap objects', async t => {
  const createdBy = (image: string, ...argv: string[]): string =>
    bootstrapObjectsFor(image, argv)
      .map(({ name }) => name)
      .join(' ')
  t.equal(createdBy('quay.io/argoproj/argocd:v3.0.1', 'argocd', 'admin', 'redis-initial-password'), 'argocd-redis')
  t.equal(
    createdBy('quay.io/argoproj/argocd:v3.0.1', '/usr/local/bin/argocd-server'),
    '',
    'another command of the same image creates nothing'
  )
  t.equal(createdBy('ghcr.io/kedacore/keda@sha256:1', '/keda'), 'kedaorg-certs')
  t.equal(createdBy('ghcr.io/projectcontour/contour:main', 'contour', 'certgen', '--kube'), 'contourcert envoycert')
  t.equal(createdBy('ghcr.io/kedacore/keda-admission-webhooks:2'), '')
  for (const image of ['docker.io/istio/pilot:1.30', 'localhost:5000/x/pilot@sha256:1'])
    t.equal(createdBy(image, 'discovery'), 'istio-ca-root-cert')
  t.equal(createdBy('docker.io/istio/autopilot:1', 'discovery'), '')
})

t.test('a simulated container exits with code 1 if it cannot create its bootstrap object', async t => {
  t.match(runProgram('quay.io/argoproj/argocd:v3', undefined, ['admin', 'redis-initial-password']).recorded, {
    exits: [1],
    out: [/is simulated/, 'could not make Secret ns/argocd-redis: the API does not answer']
  })
})

t.test('the simulated `stress` image reports the CPU and memory usage that its arguments request', async t => {
  const rows: [image: string, command: string[] | undefined, args: string[], said: string][] = [
    ['polinux/stress', ['stress'], ['--vm', '1', '--vm-bytes', '150M', '--vm-hang', '1'], `uses 0 ${150 << 20}`],
    ['polinux/stress', undefined, ['-c', '2'], 'uses 2000 0'],
    ['vish/stress', undefined, ['-cpus', '2', '-mem-total', '1Gi'], `uses 2000 ${2 ** 30}`]
  ]
  for (const [image, command, args, line] of rows)
    t.equal(runProgram(`docker.io/${image}:1`, command, args).recorded.out.at(-1), line, line)
  t.strictSame(runProgram('docker.io/polinux/stress:1', undefined, ['--wrong']).recorded.exits, [1])
  t.strictSame(applyResourceLimits({ milliCpu: 2000, memoryBytes: 5 }, { milliCpu: 500, memoryBytes: 5 }), {
    milliCpu: 500,
    memoryBytes: 5
  })
  t.equal(
    applyResourceLimits({ milliCpu: 0, memoryBytes: 6 }, { memoryBytes: 5 }),
    undefined,
    'a container over its memory limit is killed'
  )
})

t.test('kube-webhook-certgen sets the CA bundle of webhooks, and fails without the API', async t => {
  const webhooks = [{ name: 'a', clientConfig: { service: { name: 's' }, caBundle: 'old' }, failurePolicy: 'Ignore' }]
  t.strictSame(withCaBundle({ webhooks }, 'new', '').webhooks, [
    { ...webhooks[0], clientConfig: { service: { name: 's' }, caBundle: 'new' } }
  ])
  t.equal(withCaBundle({ webhooks }, 'new', 'Fail').webhooks?.[0]?.failurePolicy, 'Fail')
  const withoutApi = runProgram('registry.k8s.io/ingress-nginx/kube-webhook-certgen:v1', undefined, [
    'create',
    '--secret-name=s',
    '--namespace=n'
  ])
  t.strictSame(
    [withoutApi.recorded.exits, withoutApi.recorded.out],
    [[1], ['{"level":"fatal","msg":"error getting secret: the API does not answer"}']]
  )
})

t.test('the agnhost, Redis and memcached stand-ins handle their TCP and UDP protocols', async t => {
  const client = { address: '127.9.2.7', port: 4000 }
  const exchange = (
    running: ReturnType<typeof runProgram>['running'],
    port: number,
    input: string,
    connection = 1
  ): string => {
    const bytes = new TextEncoder().encode(input)
    const chunk = {
      connection,
      transport: 'TCP' as const,
      listener: { address: '', port },
      client,
      bytes,
      isOver: false
    }
    const response = runSync(running.onData?.(chunk) ?? { bytes: new Uint8Array() })
    return new TextDecoder().decode(response.bytes) + (response.hangsUp === undefined ? '' : ` ${response.hangsUp}`)
  }
  const { running } = runProgram(agnhost, undefined, ['netexec'])
  const datagrams = {
    hostname: 'web-1',
    'echo a b': 'a b',
    clientip: '127.9.2.7:4000',
    serverport: '8081',
    what: ' reset'
  }
  for (const [line, response] of Object.entries(datagrams)) t.equal(exchange(running, 8081, line), response, line)

  const expecting = { BIND_PORT: '80', EXPECTED_CLIENT_DATA: 'abc', CHUNKS: '1', CHUNK_SIZE: '1', CHUNK_INTERVAL: '1' }
  const tester = runProgram(agnhost, undefined, ['port-forward-tester'], {}, expecting)
  const endOfInput = {
    connection: 1,
    transport: 'TCP' as const,
    listener: { address: '', port: 80 },
    client,
    bytes: new Uint8Array(),
    isOver: true
  }
  runSync(tester.running.onData?.(endOfInput) ?? { bytes: new Uint8Array() })
  t.strictSame(tester.recorded.out, [
    'Accepted client connection',
    'Expected to read 3 bytes from client, but got 0 instead. err=EOF'
  ])
  const chunked = runProgram(
    agnhost,
    undefined,
    ['port-forward-tester'],
    {},
    { ...expecting, CHUNKS: '2', CHUNK_INTERVAL: '7' }
  )
  const next = (text: string) =>
    chunked.running.onData?.({ ...endOfInput, isOver: false, bytes: new TextEncoder().encode(text) })
  t.hasStrict([next('abc'), next('')], [{ goesOnAfterMs: 7 }, { hangsUp: true }], 'the chunks are sent one at a time')

  const config = { '/etc/redis.conf': '# mine\nmaxmemory 2mb\nrequirepass "secret"\n' }
  const redis = runProgram(
    'docker.io/library/redis:7',
    undefined,
    ['redis-server', '/etc/redis.conf', '--port', '7000'],
    config
  )
  t.strictSame(redis.recorded.socketEvents, ['TCP 7000'])
  const rows: [string, string][] = [
    ['get a\r\n', '-NOAUTH Authentication required.\r\n'],
    ['auth secret\nset a 1\nincr a\n', '+OK\r\n+OK\r\n:2\r\n'],
    ['*2\r\n$3\r\nget\r\n$1\r', ''],
    ['\na\r\n', '$1\r\n2\r\n'],
    [
      'rpush l x y z\nlrange l -2 -1\nget l\n',
      ':3\r\n*2\r\n$1\r\ny\r\n$1\r\nz\r\n-WRONGTYPE Operation against a key holding the wrong kind of value\r\n'
    ],
    ['hset h f v\nhget h f\nhget h g\nsadd s a a\ntype s\n', ':1\r\n$1\r\nv\r\n$-1\r\n:1\r\n+set\r\n'],
    ['set t 1 EX 10\nttl t\nkeys t*\n', '+OK\r\n:10\r\n*1\r\n$1\r\nt\r\n'],
    ['config get maxmemory\n', '*2\r\n$9\r\nmaxmemory\r\n$7\r\n2097152\r\n'],
    ['object x\n', "-ERR unknown command 'object' of this stand-in\r\n"]
  ]
  for (const [line, response] of rows) t.equal(exchange(redis.running, 7000, line), response, line)
  const memcached = runProgram('memcached')
  t.strictSame(memcached.recorded.socketEvents, ['TCP 11211'])
  const cache: [string, string][] = [
    ['set a 5 0 3\r\nab', ''],
    ['c\r\nget a b\r\n', 'STORED\r\nVALUE a 5 3\r\nabc\r\nEND\r\n'],
    [
      'add a 0 0 1\r\nx\r\nappend a 0 0 1\r\nd\r\ngets a\r\n',
      'NOT_STORED\r\nSTORED\r\nVALUE a 5 4 2\r\nabcd\r\nEND\r\n'
    ],
    ['cas a 0 0 1 1\r\nx\r\ncas a 0 0 1 2\r\n7\r\nincr a 5\r\ndecr a 99\r\n', 'EXISTS\r\nSTORED\r\n12\r\n0\r\n'],
    ['set t 0 10 1 noreply\r\nx\r\ndelete a\r\ndelete a\r\nmg a\r\n', 'DELETED\r\nNOT_FOUND\r\nERROR\r\n'],
    ['quit\r\n', ' true']
  ]
  for (const [line, response] of cache) t.equal(exchange(memcached.running, 11_211, line), response, line)
  memcached.recorded.passedMs = 10_001
  t.equal(exchange(memcached.running, 11_211, 'get t\r\n', 2), 'END\r\n', 'an expired memcached item is gone')
  t.equal(
    commandKind('SET') + commandKind('get') + commandKind('info'),
    'writereadserver',
    'Redis commands are classified as write, read or server commands'
  )
  redis.recorded.passedMs = 10_001
  t.equal(exchange(redis.running, 7000, 'get t\n'), '$-1\r\n', 'an expired Redis key is gone')
  const configFiles = { '/a.conf': 'requirepass x\ninclude /b.conf\n', '/b.conf': 'masterauth y\n' }
  const replica = runProgram(
    'redis',
    undefined,
    ['redis-server', '--include', '/a.conf', '--replicaof', 'hello', '7000'],
    configFiles
  )
  const replicaCases: [string, string | RegExp][] = [
    ['get a\n', '-NOAUTH Authentication required.\r\n'],
    ['auth x\nping\n', '+OK\r\n+PONG\r\n'],
    // The fake master echoes the request.
    ['get a\nincr a\n', /^\$4\r\nauth\r\n\$1\r\ny\r\n\*2\r\n\$3\r\nget\r\n\$1\r\na\r\n-READONLY /],
    ['info\n', /role:slave\r\nmaster_host:hello\r\nmaster_port:7000/],
    ['replicaof no one\n', /^-ERR unknown/]
  ]
  for (const [line, response] of replicaCases) t.match(exchange(replica.running, 6379, line), response, line)
  const sentinel = runProgram('redis', undefined, ['redis-sentinel', '/s.conf'], {
    '/s.conf': 'port 26379\nsentinel monitor main 10.0.0.1 6379 2\n'
  })
  t.strictSame(sentinel.recorded.socketEvents, ['TCP 26379'])
  t.equal(
    exchange(sentinel.running, 26_379, 'SENTINEL get-master-addr-by-name main\n'),
    '*2\r\n$8\r\n10.0.0.1\r\n$4\r\n6379\r\n'
  )
  t.equal(exchange(sentinel.running, 26_379, 'sentinel get-master-addr-by-name other\n'), '$-1\r\n')
  t.match(exchange(sentinel.running, 26_379, 'sentinel failover main\n'), /^-NOGOODSLAVE/)
  const withPasswordFile = runProgram(
    'bitnami/redis',
    undefined,
    undefined,
    { '/secret': 'x' },
    { REDIS_PASSWORD_FILE: '/secret' }
  )
  t.equal(exchange(withPasswordFile.running, 6379, 'ping\nauth x\n'), '-NOAUTH Authentication required.\r\n+OK\r\n')
  t.match(runProgram('bitnami/redis').recorded, { out: [/ALLOW_EMPTY_PASSWORD=yes/], exits: [1] })
  t.match(runProgram('redis', undefined, ['redis-server', '--include', '/none.conf']).recorded.out, [
    /can't open config file '\/none.conf'/
  ])
  t.match(runProgram('redis', undefined, ['redis-cli', '-h', 'nowhere', 'ping']).recorded, {
    out: [/Could not connect/],
    exits: [1]
  })
  t.equal(formatReply('*2\r\n$1\r\na\r\n*1\r\n:5\r\n', true), '1) "a"\n2) 1) (integer) 5')

  const consumer = runProgram('registry.k8s.io/e2e-test-images/resource-consumer:1.13')
  const post = (path: string): string => consumer.get(path, { method: 'POST' })
  t.equal(post('/ConsumeCPU?millicores=300&durationSec=30'), '200 ConsumeCPU\n300 millicores\n30 durationSec\n')
  t.equal(consumer.recorded.out.at(-1), 'uses 300 4194304')
  t.match(post('/ConsumeMem?megabytes=1'), /^400 not given/)
})

t.test('the stand-ins for tutorial images listen on the right ports and respond', async t => {
  const cases: [image: string, args: string[] | undefined, port: number, path: string, expected: string | RegExp][] = [
    [
      'traefik/whoami',
      undefined,
      80,
      '/a?env=true',
      /^200 Hostname: web-1\nIP: 127.0.0.1\nIP: 127.9.2.2\nRemoteAddr: .*\nGET \/a\?env=true HTTP\/1.1\nHost: web\nUser-Agent: curl/
    ],
    ['traefik/whoami', ['--port=8000', '--name', 'me'], 8000, '/api', /^200 {"hostname":"web-1".*"name":"me"/],
    ['hashicorp/http-echo', ['-text=hello world', '-listen=:80'], 80, '/', '200 hello world\n'],
    ['hashicorp/http-echo:1.0', ['-text', 'x'], 5678, '/health', '200 {"status":"ok"}\n'],
    [
      'jocatalin/kubernetes-bootcamp:v2',
      undefined,
      8080,
      '/',
      '200 Hello Kubernetes bootcamp! | Running on: web-1 | v=2\n'
    ],
    [
      'gcr.io/google-samples/hello-app:2.0',
      undefined,
      8080,
      '/',
      '200 Hello, world!\nVersion: 2.0.0\nHostname: web-1\n'
    ],
    ['registry.k8s.io/hpa-example', undefined, 80, '/', '200 OK!'],
    ['kicbase/echo-server:1.0', undefined, 8080, '/x', /^200 Request served by web-1\n\nGET \/x HTTP/],
    ['registry.k8s.io/echoserver:1.10', undefined, 8080, '/x', /real path=\/x/],
    ['dgkanatsios/simpleapp', undefined, 8080, '/', '200 Hello world from web-1 and version 2.0\n'],
    ['gcr.io/google-samples/gb-frontend:v5', undefined, 80, '/', /<h2>Guestbook/],
    [
      'gcr.io/google-samples/gb-frontend:v5',
      undefined,
      80,
      '/guestbook.php?cmd=get',
      /^500 no answer from redis-follower/
    ],
    ['kennethreitz/httpbin', undefined, 80, '/status/418', '418 '],
    ['mccutchen/go-httpbin', undefined, 8080, '/get?a=1', /^200 {"args":{"a":"1"},"headers":{"User-Agent":"curl\/8"/],
    [
      'stefanprodan/podinfo:6.5.0',
      ['./podinfo', '--port=80', '--ui-message=hi'],
      80,
      '/',
      /"version":"6.5.0","color":"#34577c","message":"hi"/
    ],
    [
      'python:3.12',
      ['python', '-m', 'http.server', '8080'],
      8080,
      '/',
      /^200 (.|\n)*Directory listing for \/(.|\n)*notes.txt/
    ],
    ['python:3.12', ['python3', '-m', 'http.server', '80', '--directory', '/other'], 80, '/x', /^404/]
  ]
  for (const [image, args, port, path, expected] of cases) {
    const { recorded, get } = runProgram(image, undefined, args, { '/www/notes.txt': 'x' })
    t.strictSame(recorded.ports, [port], image)
    if (typeof expected === 'string') t.equal(get(path), expected, image)
    else t.match(get(path), expected, image)
  }
  t.strictSame(runProgram('hashicorp/http-echo').recorded.exits, [127])
  t.match(runProgram('hello-world').recorded, { out: [/^Hello/], exits: [0] })
  t.match(runProgram('python:3.12', undefined, ['python', 'app.py']).recorded, {
    out: [/--image python:3.12=/],
    exits: [1]
  })
  t.strictSame(runProgram('python:3.12', undefined, ['python', '--version']).recorded.out, ['Python 3.12'])
  const releases = ['ubuntu:22.04', 'ubuntu', 'debian:bookworm-slim', 'alpine:3.19'].map(name => {
    const file = imageOf(name, []).files?.({
      image: name,
      pod: { namespace: '', name: '', uid: '', node: '', ip: '', hostname: '' }
    })
    return /VERSION_ID="(.*)"/.exec(String(file?.['/etc/os-release']))?.[1]
  })
  t.strictSame(releases, ['22.04', '24.04', '12', '3.19'])
  const job = runProgram('perl:5.34.0', ['perl', '-Mbignum=bpi', '-wle', 'print bpi(60)'])
  t.strictSame(
    [job.recorded.out, job.recorded.exits],
    [['3.14159265358979323846264338327950288419716939937510582097494'], [0]]
  )
  t.strictSame(runProgram('perl', ['perl', '-e', 'print 1']).recorded.exits, [2])
})
