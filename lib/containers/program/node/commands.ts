// Runs exec probes, lifecycle hooks and `kubectl exec` on the host, for a program whose image trusts pods.

import type { Heard } from '../../../io/http/index.js'
import type { ContainerTalk, ExecCommand, ExecResult, TalkEnd } from '../../../kubernetes/kubelet/index.js'
import type { Replica, Write } from './replica.js'

/** Sends a request to the port that holds the client's connection. */
type AskClient = (type: 'hear' | 'say', body: object) => Promise<unknown>

const outputBytesMax = 1 << 20
const notFoundCode = 127

export async function execute(replica: Replica, { argv, stdin, timeoutMs }: ExecCommand): Promise<ExecResult> {
  const output = { stdout: Buffer.alloc(0), stderr: Buffer.alloc(0) }
  const write: Write = async (stream, bytes) => {
    const length = output[stream].length
    if (length < outputBytesMax) output[stream] = Buffer.concat([output[stream], bytes], Math.min(length + bytes.length, outputBytesMax))
  }
  const command = await replica.command(argv, write, stdin !== undefined).catch((error: Error) => error)
  if (command instanceof Error)
    return { code: notFoundCode, stdout: new Uint8Array(0), stderr: new TextEncoder().encode(`${command.message}\n`), timedOut: false }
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
 * `hangUp` aborts.
 */
export async function converse(replica: Replica, talk: ContainerTalk, ask: AskClient, hangUp: AbortSignal): Promise<TalkEnd> {
  const { id } = talk.with
  if (talk.tty) throw new Error('exec does not support a terminal for a host program: leave out -t')
  const write: Write = async (stream, bytes) => talk[stream] && ask('say', { id, stream, bytes })
  const { group, ended } = await replica.command(talk.argv ?? [], write, talk.stdin)
  hangUp.addEventListener('abort', () => group.signal('SIGKILL'))
  const listen = async (): Promise<void> => {
    while (!group.hasEnded) {
      const heard = (await ask('hear', { id }).catch(() => ({ kind: 'gone' }))) as Heard
      if (heard.kind === 'gone') return group.signal('SIGKILL')
      if (heard.kind === 'end') group.stdin?.end()
      if (heard.kind === 'bytes') await new Promise(written => group.stdin?.write(heard.bytes, written) ?? written(undefined))
    }
  }
  void listen()
  return { code: (await ended).code }
}
