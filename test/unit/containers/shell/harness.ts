// Drives the simulated shell through its I/O port, as a container actor does.

import type { ShellProtocol, ShellRun } from '../../../../lib/containers/shell/index.js'
import { loadShell } from '../../../../lib/containers/shell/node/port.js'
import type { Ref } from '../../../../lib/runtime/actor/index.js'
import { PortHarness } from '../../io/port-harness.js'

interface RunOutput {
  stdout: string
  stderr: string
  lines: [ms: number, text: string][]
  exit: { code: number; signal?: string; isOutOfMemory?: boolean; lastWords?: Uint8Array } | undefined
}

export const testTimeoutMs = 60_000

export class ShellTest {
  readonly outputs = new Map<number, RunOutput>()
  port!: PortHarness
  names: Record<string, string[]> = {}
  /**
   * Each call of the image's program with the output that preceded it, and each stop or signal that the program
   * received.
   */
  readonly programCalls: string[] = []
  #idLast = 0

  static async start(): Promise<ShellTest> {
    const test = new ShellTest()
    test.port = await PortHarness.start('shell', loadShell, {
      shellOutput: (_, __, { id, stream, bytes }) => {
        const output = test.outputOf(id)
        const text = Buffer.from(bytes).toString()
        output[stream as 'stdout'] += text
        output.lines.push([performance.now(), text])
      },
      shellExit: (_, __, { id, ...exit }) => {
        test.outputOf(id).exit = exit
      },
      shellProgram: (ctx, _, { id, call, argv, env }) => {
        const suffix = env.GIVEN === undefined ? '' : ` given ${env.GIVEN}`
        test.programCalls.push(`${test.outputOf(id).stdout}: ${argv.join(' ')}${suffix}`)
        if (argv[1] !== 'c')
          ctx.tell(ctx.port({ name: 'shell' }) as Ref<ShellProtocol>, 'programEnded', { id, call, code: 3 })
      },
      shellProgramStopped: () => void test.programCalls.push('stop'),
      shellProgramSignal: (_, __, { signal }) => void test.programCalls.push(signal),
      shellResolve: (_, __, { name, type }) => {
        const records = (test.names[name] ?? []).map(address =>
          type === 'SRV' ? { type, name, target: name, port: 80, weight: 100 } : { type: 'A', name, address }
        )
        return { status: records.length > 0 ? 'NOERROR' : 'NXDOMAIN', records, additional: [] }
      }
    })
    return test
  }

  outputOf(id: number): RunOutput {
    const output = this.outputs.get(id) ?? { stdout: '', stderr: '', lines: [], exit: undefined }
    this.outputs.set(id, output)
    return output
  }

  async startScript(script: string | string[], more: Partial<ShellRun> = {}): Promise<number> {
    const id = ++this.#idLast
    const argv = typeof script === 'string' ? ['sh', '-c', script] : script
    await this.port.askOrThrow('run', { id, argv, env: {}, cwd: '/', hostname: 'pod-1', ...more })
    return id
  }

  until(id: number, condition: (output: RunOutput) => boolean): Promise<RunOutput> {
    return new Promise((resolve, reject) => {
      const startMs = performance.now()
      const poll = (): void => {
        const output = this.outputOf(id)
        if (condition(output)) resolve(output)
        else if (performance.now() - startMs > testTimeoutMs)
          reject(new Error(`run ${id} is at ${JSON.stringify(output)}`))
        else setTimeout(poll, 2)
      }
      poll()
    })
  }

  async runToExit(script: string | string[], more: Partial<ShellRun> = {}): Promise<RunOutput> {
    return this.until(await this.startScript(script, more), output => output.exit !== undefined)
  }
}
