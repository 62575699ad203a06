// Runs exec probes, lifecycle hooks and `kubectl exec` on the host, for a program whose image trusts pods.

import type { SessionInput } from '../../../io/http/index.js'
import type { ContainerSession, ExecCommand, ExecResult, SessionResult } from '../../../kubernetes/kubelet/index.js'
import type { OutputWriter, RunningProgram } from './running-program.js'

/**
 * Sends a request to the I/O port actor that holds the client's connection. `hear` reads input, and `say` writes
 * output.
 */
type ClientRequester = (type: 'hear' | 'say', body: object) => Promise<unknown>

const outputBytesMax = 1 << 20
const notFoundCode = 127

export async function execute(program: RunningProgram, { argv, stdin, timeoutMs }: ExecCommand): Promise<ExecResult> {
  const output = { stdout: Buffer.alloc(0), stderr: Buffer.alloc(0) }
  const write: OutputWriter = async (stream, bytes) => {
    const length = output[stream].length
    if (length < outputBytesMax)
      output[stream] = Buffer.concat([output[stream], bytes], Math.min(length + bytes.length, outputBytesMax))
  }
  const command = await program.command(argv, write, stdin !== undefined).catch((error: Error) => error)
  if (command instanceof Error)
    return {
      code: notFoundCode,
      stdout: new Uint8Array(0),
      stderr: new TextEncoder().encode(`${command.message}\n`),
      timedOut: false
    }
  command.group.stdin?.end(stdin)
  let timedOut = false
  const timer = setTimeout(() => {
    timedOut = true
    command.group.signal('SIGKILL')
  }, timeoutMs)
  const { code } = await command.ended
  clearTimeout(timer)
  return { code, stdout: new Uint8Array(output.stdout), stderr: new Uint8Array(output.stderr), timedOut }
}

/**
 * Runs an interactive command, and rejects if it cannot start. The command is killed when the client disconnects or
 * `abortSignal` aborts.
 */
export async function execInteractive(
  program: RunningProgram,
  session: ContainerSession,
  ask: ClientRequester,
  abortSignal: AbortSignal
): Promise<SessionResult> {
  const { id } = session.with
  if (session.tty) throw new Error('exec does not support a terminal for a host program: leave out -t')
  const write: OutputWriter = async (stream, bytes) => session[stream] && ask('say', { id, stream, bytes })
  const { group, ended } = await program.command(session.argv ?? [], write, session.stdin)
  abortSignal.addEventListener('abort', () => group.signal('SIGKILL'))
  const forwardInput = async (): Promise<void> => {
    while (!group.hasEnded) {
      const input = (await ask('hear', { id }).catch(() => ({ kind: 'gone' }))) as SessionInput
      if (input.kind === 'gone') return group.signal('SIGKILL')
      if (input.kind === 'end') group.stdin?.end()
      if (input.kind === 'bytes')
        await new Promise(written => group.stdin?.write(input.bytes, written) ?? written(undefined))
    }
  }
  void forwardInput()
  return { code: (await ended).code }
}
