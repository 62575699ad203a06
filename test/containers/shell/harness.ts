// Drives the simulated shell through its port, as a kubelet does.

import type { ShellProtocol, ShellRun } from '../../../lib/containers/shell/index.js'
import { loadShell } from '../../../lib/containers/shell/node/port.js'
import type { Ref } from '../../../lib/runtime/actor/index.js'
import { PortHarness } from '../../io/port-harness.js'

interface Seen {
  stdout: string
  stderr: string
  lines: [ms: number, text: string][]
  exit: { code: number; signal?: string; isOutOfMemory?: boolean; lastWords?: Uint8Array } | undefined
}

export const limitMs = 60_000

export class ShellTest {
  readonly seen = new Map<number, Seen>()
  port!: PortHarness
  names: Record<string, string[]> = {}
  readonly called: string[] = [] // Each call of the image's program, with the output that preceded it.
  #idLast = 0

  static async start(): Promise<ShellTest> {
    const test = new ShellTest()
    test.port = await PortHarness.start('shell', loadShell, {
      shellOutput: (_, __, { id, stream, bytes }) => {
        const seen = test.of(id)
        const text = Buffer.from(bytes).toString()
        seen[stream as 'stdout'] += text
        seen.lines.push([performance.now(), text])
      },
      shellExit: (_, __, { id, ...exit }) => {
        test.of(id).exit = exit
      },
      shellProgram: (ctx, _, { id, call, argv, env }) => {
        const given = env.GIVEN === undefined ? '' : ` given ${env.GIVEN}`
        test.called.push(`${test.of(id).stdout}: ${argv.join(' ')}${given}`)
        if (argv[1] !== 'c') ctx.tell(ctx.port({ name: 'shell' }) as Ref<ShellProtocol>, 'programEnded', { id, call, code: 3 })
      },
      shellProgramStopped: () => void test.called.push('stop'),
      shellProgramSignal: (_, __, { signal }) => void test.called.push(signal),
      shellResolve: (_, __, { name, type }) => {
        const records = (test.names[name] ?? []).map(address =>
          type === 'SRV' ? { type, name, target: name, port: 80, weight: 100 } : { type: 'A', name, address }
        )
        return { status: records.length > 0 ? 'NOERROR' : 'NXDOMAIN', records, additional: [] }
      }
    })
    return test
  }

  of(id: number): Seen {
    const seen = this.seen.get(id) ?? { stdout: '', stderr: '', lines: [], exit: undefined }
    this.seen.set(id, seen)
    return seen
  }

  async begin(script: string | string[], more: Partial<ShellRun> = {}): Promise<number> {
    const id = ++this.#idLast
    const argv = typeof script === 'string' ? ['sh', '-c', script] : script
    await this.port.must('run', { id, argv, env: {}, cwd: '/', hostname: 'pod-1', ...more })
    return id
  }

  until(id: number, truth: (seen: Seen) => boolean): Promise<Seen> {
    return new Promise((resolve, reject) => {
      const startMs = performance.now()
      const look = (): void => {
        const seen = this.of(id)
        if (truth(seen)) resolve(seen)
        else if (performance.now() - startMs > limitMs) reject(new Error(`run ${id} is at ${JSON.stringify(seen)}`))
        else setTimeout(look, 2)
      }
      look()
    })
  }

  async whole(script: string | string[], more: Partial<ShellRun> = {}): Promise<Seen> {
    return this.until(await this.begin(script, more), seen => seen.exit !== undefined)
  }
}
