// Tests whether the output of an image's program goes to the calling shell or to the container's log.

import t from 'tap'
import type { Image, Process } from '../../../lib/containers/images/index.js'
import type { Surroundings } from '../../../lib/containers/stand-in/program.js'
import { ContainerPrograms } from '../../../lib/containers/stand-in/programs.js'
import type { Flow } from '../../../lib/runtime/actor/index.js'

function called(begin: (process: Process) => object, isExec: boolean) {
  const seen = { log: '', ended: [] as object[] }
  const ctx = {
    tell: (_to: unknown, type: string, body: object) => void (type === 'programEnded' && seen.ended.push(body)),
    run: (flow: Flow<void>) => void flow.next()
  }
  const pod = { namespace: 'ns', name: 'web', uid: 'u', node: 'n', ip: '', hostname: 'web' }
  const surroundings = {
    config: { env: {}, image: 'x', pod, name: 'app', runAs: {} },
    write: (_stream: string, text: string) => {
      seen.log += text
    }
  } as unknown as Surroundings
  const image: Image = { repositories: ['x'], entrypoint: [], cmd: [], stopSignal: 'SIGTERM', program: { begin } }
  const programs = new ContainerPrograms(ctx as never, { http: 'h', grpc: 'g', shell: 's' } as never, image, surroundings)
  programs.call({ id: 1, call: 7, argv: ['x'], cwd: '/', env: {}, isExec })
  return seen
}

t.test('the output of a program that exits goes to the shell, as in x=$(redis-cli ping)', async t => {
  const answers = (process: Process) => {
    process.out('PONG')
    process.exit(0)
    return {}
  }
  for (const isExec of [false, true])
    t.match(called(answers, isExec), { log: /^$/, ended: [{ id: 1, call: 7, code: 0, stdout: 'PONG\n', stderr: /^$/ }] })
})

t.test('the output of a long-running program goes to the log, unless it was started by exec', async t => {
  let server: Process | undefined
  const serves = (process: Process) => {
    server = process
    process.out('up')
    return {}
  }
  const seen = called(serves, false)
  t.equal(seen.log, 'up\n')
  server?.out('GET /')
  t.equal(seen.log, 'up\nGET /\n')
  server?.exit(3)
  t.match(seen.ended, [{ code: 3, stdout: /^$/ }])
  const awaited = called(serves, true)
  server?.exit(0)
  t.match(awaited, { log: /^$/, ended: [{ stdout: 'up\n' }] })
})
