// Tests the OCI spec that is built for a container and its image, and how its user is resolved.

import t from 'tap'
import {
  buildOciSpec,
  hasKnownRaces,
  isReservedPath,
  resolveUser,
  type SpecInputs,
  signalNumber
} from '../../../../lib/containers/runc/index.js'
import type { ContainerConfig, SandboxConfig } from '../../../../lib/kubernetes/kubelet/index.js'

interface Overrides extends Partial<Omit<SpecInputs, 'config' | 'image' | 'sandbox'>> {
  readonly config?: Partial<ContainerConfig>
  readonly image?: Partial<SpecInputs['image']>
  readonly sandbox?: Partial<SandboxConfig>
}

const privileges = (...capabilities: string[]) => ({ capabilities, isFiltered: false })
const oneId = { uids: 1, gids: 1 }
const user = (uid: number, ...groups: number[]) => ({ uid, gid: groups[0] ?? 0, groups })

function tryBuild({ config, image, sandbox, ...rest }: Overrides) {
  const defaults = {
    name: 'main',
    pod: { hostname: 'web' },
    env: {},
    runAs: {},
    mayEscalate: true,
    privileges: privileges('KILL')
  }
  return buildOciSpec({
    config: { ...defaults, readOnlyRootFilesystem: false, ...config } as ContainerConfig,
    image: {
      user: '',
      env: [],
      entrypoint: ['entry'],
      cmd: ['cmd'],
      workingDir: '',
      stopSignal: '',
      volumes: [],
      ...image
    },
    sandbox: { sysctls: [], hostNetwork: false, ...sandbox } as SandboxConfig,
    user: user(0, 0),
    ids: { uids: 65_536, gids: 65_536 },
    namespaces: { uts: '/uts' },
    imageVolumes: [],
    mounts: [],
    cgroupsPath: undefined,
    oomScoreMin: 0,
    ...rest
  })
}

function build(overrides: Overrides) {
  const result = tryBuild(overrides)
  if (typeof result === 'string') throw new Error(result)
  return result
}

t.test('the process spec combines the settings of the image and the container', async t => {
  const rows: readonly [string, Overrides, keyof ReturnType<typeof build>['spec']['process'], unknown][] = [
    ["the image's ENTRYPOINT and CMD are the default", {}, 'args', ['entry', 'cmd']],
    ['args replace CMD', { config: { args: ['a'] } }, 'args', ['entry', 'a']],
    ['a command drops CMD', { config: { command: ['c'] } }, 'args', ['c']],
    [
      'command and args replace both ENTRYPOINT and CMD',
      { config: { command: ['c'], args: ['a'] } },
      'args',
      ['c', 'a']
    ],
    ['an empty command and empty args count as unset', { config: { command: [], args: [] } }, 'args', ['entry', 'cmd']],
    ['ENTRYPOINT [""]', { image: { entrypoint: [''] } }, 'args', ['cmd']],
    [
      "the pod's variables override the image's",
      { image: { env: ['PATH=/x', 'A=1=2', 'B=1'] }, config: { env: { B: '' } } },
      'env',
      ['PATH=/x', 'A=1=2', 'B=']
    ],
    ['a terminal sets TERM', { image: { env: ['PATH='] }, config: { tty: true } }, 'env', ['PATH=', 'TERM=xterm']],
    ['the working directory defaults to /', {}, 'cwd', '/'],
    ["the image's working directory is made absolute", { image: { workingDir: 'app' } }, 'cwd', '/app'],
    [
      "the pod's working directory overrides the image's",
      { image: { workingDir: '/app' }, config: { cwd: '/own' } },
      'cwd',
      '/own'
    ],
    [
      'forbidding privilege escalation sets noNewPrivileges',
      { config: { mayEscalate: false } },
      'noNewPrivileges',
      true
    ],
    [
      "the OOM score cannot be lower than the cluster's",
      { config: { oomScore: -997 }, oomScoreMin: 100 },
      'oomScoreAdj',
      100
    ],
    ['supplemental groups are passed on', { user: user(5, 6, 7) }, 'user', { uid: 5, gid: 6, additionalGids: [6, 7] }],
    [
      'a container runs as root if the namespace has one ID',
      { user: user(5, 6, 7), ids: oneId },
      'user',
      { uid: 0, gid: 0 }
    ]
  ]
  for (const [name, overrides, field, expected] of rows)
    t.strictSame(build(overrides).spec.process[field], expected, name)
})

t.test('an Event is reported if a container cannot get its requested capabilities or user', async t => {
  const all = { privileges: privileges('KILL', 'NET_RAW', 'NET_ADMIN', 'SYS_ADMIN', 'SYS_PTRACE') }
  const rows: readonly [Overrides, string, string][] = [
    [{}, 'CAP_KILL', ''],
    [{ config: all }, 'CAP_KILL CAP_NET_RAW', 'PrivilegesWithheld'],
    [{ config: all, sandbox: { hostNetwork: true } }, 'CAP_KILL', 'PrivilegesWithheld'],
    [{ ids: oneId }, 'CAP_KILL', ''],
    [{ ids: oneId, user: user(999, 999) }, '', 'SingleUser']
  ]
  for (const [overrides, capabilities, reasons] of rows) {
    const { spec, events } = build(overrides)
    t.strictSame(
      [spec.process.capabilities.bounding.join(' '), events.map(({ reason }) => reason).join()],
      [capabilities, reasons]
    )
  }
  const { linux } = build({ config: { ...all, isPrivileged: true } }).spec
  t.strictSame(linux, build({}).spec.linux, 'a privileged container has the same masked paths and seccomp filter')
})

t.test('unsupported settings, reserved mount paths and vulnerable runc versions are detected', async t => {
  t.match(tryBuild({ image: { entrypoint: [], cmd: [] } }), /no command specified/)
  t.match(tryBuild({ user: user(70_000, 0) }), /^user 70000 .* end at 65535.*subuid/)
  t.match(tryBuild({ user: user(1, 0, 70_000) }), /^group 70000 .*subgid/)
  t.match(tryBuild({ config: { privileges: { ...privileges(), localProfile: 'own.json' } } }), /Localhost/)
  const paths = '/ /proc /proc/sys /processes /sys /sys/fs/x /dev /dev/null /dev/pts/0 /dev/shm /devel'.split(' ')
  t.strictSame(paths.filter(isReservedPath), ['/', '/proc', '/proc/sys', '/sys', '/dev', '/dev/null', '/dev/pts/0'])
  t.strictSame(['1.1.5+ds1', '1.2.7', '1.2.8', '1.3.2', '1.3.3', '1.4.1'].filter(hasKnownRaces), [
    '1.1.5+ds1',
    '1.2.7',
    '1.3.2'
  ])
})

t.test('the spec has the right mount order, namespaces and sysctls', async t => {
  const mount = (destination: string, source = '') => ({ destination, source, type: 'bind', options: [] })
  const { mounts } = build({
    mounts: [mount('/dev/shm', 'pod'), mount('/a/b'), mount('/a'), mount('/dev/shm', 'volume')]
  }).spec
  t.equal(
    mounts.map(({ destination }) => destination).join(' '),
    '/a /a/b /proc /dev /dev/pts /dev/mqueue /sys /dev/shm'
  )
  t.equal(mounts.at(-1)?.source, 'volume')
  const sysctls = [{ name: 'net/ipv4/conf/a.1/x', value: '1' }]
  const { linux } = build({ namespaces: { uts: '/uts', pid: '/pid' }, sandbox: { hostNetwork: true, sysctls } }).spec
  t.strictSame(linux.namespaces, [
    { type: 'mount' },
    { type: 'cgroup' },
    { type: 'uts', path: '/uts' },
    { type: 'pid', path: '/pid' }
  ])
  t.strictSame(linux.sysctl, { 'net.ipv4.conf.a/1.x': '1' }, 'the default network sysctls are not set with hostNetwork')
})

t.test('the user and groups are resolved from the pod and the image', async t => {
  const files = {
    passwd: 'root:x:0:0::/:\n# note\napp:x:10:20::/:\n',
    group: 'root:x:0:\nown:x:20:\nstaff:x:30:other,app\n'
  }
  const rows: readonly [string, ContainerConfig['runAs'], object | RegExp][] = [
    ['', {}, user(0, 0)],
    ['app', {}, user(10, 20, 30)],
    ['10', {}, user(10, 20, 30)],
    ['99', {}, user(99, 0)],
    ['app:staff', {}, user(10, 30)],
    ['99:98', {}, user(99, 98)],
    ['99:98', { uid: 10 }, user(10, 20, 30)],
    ['app', { gid: 5, groups: [6] }, user(10, 5, 30, 6)],
    ['app', { groups: [6], isStrict: true }, user(10, 20, 6)],
    ['nobody', {}, /unable to find user nobody/],
    ['app:none', {}, /unable to find group none/]
  ]
  for (const [name, runAs, expected] of rows) {
    const found = resolveUser(runAs, { user: name, ...files })
    if (expected instanceof RegExp) t.match(found, expected)
    else t.strictSame(found, expected, `USER ${name} with ${JSON.stringify(runAs)} resolves correctly`)
  }
})

t.test('signal names and numbers are parsed', async t => {
  const expected = { SIGQUIT: 3, term: 15, 9: 9, SIGWINCH: 28, 'SIGRTMIN+3': 37, 'SIGRTMAX-1': 63 }
  for (const [name, number] of Object.entries(expected)) t.equal(signalNumber(name), number, name)
  for (const name of ['', '0', '65', 'SIGNONE', 'SIGTERM+1']) t.equal(signalNumber(name), undefined, name)
})
