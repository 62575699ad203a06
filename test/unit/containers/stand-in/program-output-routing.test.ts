// Tests whether the output of an image's program goes to the calling shell or to the container's log.

import t from 'tap'
import type { Image, ProgramContext } from '../../../../lib/containers/images/index.js'
import type { ProgramEnvironment } from '../../../../lib/containers/stand-in/program-runner.js'
import { ContainerPrograms } from '../../../../lib/containers/stand-in/running-program-tracker.js'
import type { Flow } from '../../../../lib/runtime/actor/index.js'

function callProgram(start: (process: ProgramContext) => object, isExec: boolean) {
  const recorded = { log: '', ended: [] as object[] }
  const ctx = {
    tell: (_to: unknown, type: string, body: object) => void (type === 'programEnded' && recorded.ended.push(body)),
    run: (flow: Flow<void>) => void flow.next()
  }
  const pod = { namespace: 'ns', name: 'web', uid: 'u', node: 'n', ip: '', hostname: 'web' }
  const environment = {
    config: { env: {}, image: 'x', pod, name: 'app', runAs: {} },
    write: (_stream: string, text: string) => {
      recorded.log += text
    }
  } as unknown as ProgramEnvironment
  const image: Image = { repositories: ['x'], entrypoint: [], cmd: [], stopSignal: 'SIGTERM', program: { start } }
  const programs = new ContainerPrograms(
    ctx as never,
    { http: 'h', grpc: 'g', shell: 's' } as never,
    image,
    environment
  )
  programs.call({ id: 1, call: 7, argv: ['x'], cwd: '/', env: {}, isExec })
  return recorded
}

t.test('the output of a program that exits goes to the shell, as in x=$(redis-cli ping)', async t => {
  const printsAndExits = (process: ProgramContext) => {
    process.out('PONG')
    process.exit(0)
    return {}
  }
  for (const isExec of [false, true])
    t.match(callProgram(printsAndExits, isExec), {
      log: /^$/,
      ended: [{ id: 1, call: 7, code: 0, stdout: 'PONG\n', stderr: /^$/ }]
    })
})

t.test('the output of a long-running program goes to the log, unless it was started by exec', async t => {
  let server: ProgramContext | undefined
  const keepsRunning = (process: ProgramContext) => {
    server = process
    process.out('up')
    return {}
  }
  const recorded = callProgram(keepsRunning, false)
  t.equal(recorded.log, 'up\n')
  server?.out('GET /')
  t.equal(recorded.log, 'up\nGET /\n')
  server?.exit(3)
  t.match(recorded.ended, [{ code: 3, stdout: /^$/ }])
  const awaited = callProgram(keepsRunning, true)
  server?.exit(0)
  t.match(awaited, { log: /^$/, ended: [{ stdout: 'up\n' }] })
})
