import t from 'tap'
import {
  checkProgramPermissions,
  type ProgramImage,
  programPorts,
  rewriteServiceAddresses
} from '../../../../lib/containers/host-program/index.js'

t.test(
  "a pod can change a host program's command, arguments and environment only as far as the image allows",
  async t => {
    type Requested = Partial<Parameters<typeof checkProgramPermissions>[1]>
    const cases: [string, Requested, Partial<ProgramImage>, RegExp | undefined][] = [
      ['node server.js', {}, {}, undefined],
      ['node server.js', { args: ['--eval', '1'] }, {}, undefined],
      ['node server.js', { command: ['node', 'server.js', '-v'] }, {}, undefined],
      ['node server.js', { command: ['node'], args: ['server.js'] }, {}, undefined],
      ['node server.js', { command: ['node'] }, {}, /cannot run another command.*--trust-pods/],
      ['node server.js', { command: ['sh', '-c', 'true'] }, {}, /cannot run another command/],
      ['node server.js', { command: ['sh'], env: { PATH: '/x' } }, { trustPods: true }, undefined],
      ['node', { args: ['--eval', '1'] }, {}, /takes no args.*--allow-args/],
      ['python3 -m http.server', { args: ['--directory', '/'] }, {}, /takes no args/],
      ['npm start', { args: ['--script-shell=x'] }, {}, /takes no args/],
      ['./server', { args: ['-v'] }, { allowArgs: true }, undefined],
      ['./server', { env: { NODE_OPTIONS: '-r x' } }, { allowArgs: true }, /may not set its NODE_OPTIONS/],
      ['./server', { env: { NODE_OPTIONS: '-r x' } }, { env: { NODE_OPTIONS: '-r x' } }, undefined]
    ]
    for (const name of 'PATH HOME LD_PRELOAD DYLD_INSERT_LIBRARIES BASH_ENV BASH_FUNC_a%% PYTHONPATH npm_config_node_options KUBECONFIG'.split(
      ' '
    ))
      cases.push(['./server', { env: { [name]: 'x' } }, {}, /may not set/])
    for (const name of 'NODE_ENV NODE_NAME ENV PYTHONUNBUFFERED PYTHON_APP_SERVICE_HOST PYTHON_PORT_80_TCP_ADDR GOMAXPROCS GIT_SHA'.split(
      ' '
    ))
      cases.push(['./server', { env: { [name]: 'x' } }, {}, undefined])
    for (const [command, requested, options, expected] of cases) {
      const program = { command: command.split(' '), cwd: '/', env: {}, allowArgs: false, trustPods: false, ...options }
      const rejection = checkProgramPermissions(program, {
        image: 'app',
        command: undefined,
        args: undefined,
        env: {},
        ...requested
      })
      t.ok(
        expected === undefined ? rejection === undefined : expected.test(rejection ?? ''),
        `${command} with ${JSON.stringify(requested)} gets the expected decision: ${rejection}`
      )
    }
  }
)

t.test("a program's main port is the pod's PORT variable, or else its first container port", async t => {
  const ports = [8080, 9090].map(containerPort => ({ containerPort, protocol: 'TCP' }))
  const cases: [Record<string, string>, number[]][] = [
    [{}, [8080, 9090]],
    [{ PORT: '9090' }, [9090, 8080]],
    [{ PORT: '3000' }, [3000, 8080, 9090]],
    [{ PORT: 'tcp://10.96.0.1:80' }, [8080, 9090]]
  ]
  for (const [env, expected] of cases)
    t.strictSame(
      programPorts({ ports, env }).map(({ port }) => port),
      expected
    )
})

t.test('Service addresses in variables and arguments are rewritten to ports on 127.0.0.1', async t => {
  const links = (host: string, port: number) => ({
    WEB_SERVICE_HOST: host,
    WEB_SERVICE_PORT: `${port}`,
    WEB_SERVICE_PORT_HTTP: `${port}`,
    WEB_PORT: `tcp://${host}:${port}`,
    WEB_PORT_80_TCP_PORT: `${port}`,
    WEB_PORT_80_TCP_ADDR: host
  })
  const portFor = (_host: string, port: number): number => 10_000 + port
  t.strictSame(rewriteServiceAddresses(links('10.96.0.7', 80), [], portFor).env, links('127.0.0.1', 10_080))
  const cases: Record<string, string | undefined> = {
    '--to=10.96.0.7:80': '--to=127.0.0.1:10080',
    'http://web/a?b': 'http://127.0.0.1:10080/a?b',
    'postgres://me:word@db.shop.svc.cluster.local:5432/shop': 'postgres://me:word@127.0.0.1:15432/shop',
    'redis://a:6379,redis://b.shop.svc:6380': 'redis://127.0.0.1:16379,redis://127.0.0.1:16380',
    '10.96.0.7:8080': undefined,
    '110.96.0.7:80': undefined,
    'http://localhost:3000': undefined,
    'http://example.com/': undefined,
    'https://web:8443': undefined,
    's3://bucket/key': undefined,
    'http://web:99999': undefined,
    'myapp:1': undefined
  }
  for (const [text, expected] of Object.entries(cases))
    t.equal(rewriteServiceAddresses(links('10.96.0.7', 80), [text], portFor).args[0], expected ?? text)
})
