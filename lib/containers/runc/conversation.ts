// Streams input and output between a process in the runc port and an exec or attach client.
//
// Neither side gets more than one flow-control window ahead, and a client receives all output before the exit code.

import type { ContainerTalk, ExecCommand, ExecResult, TalkEnd } from '../../kubernetes/kubelet/index.js'
import {
  ask,
  type Context,
  type Flow,
  type Outcome,
  open,
  passOn,
  type Ref,
  type Refusal,
  refuse,
  type Source
} from '../../runtime/actor/index.js'
import { concatBytes } from '../../runtime/std/index.js'
import type { Exec, Output, RuncProtocol } from './protocol.js'

export const windowItems = 8
export const portTimeoutMs = 120_000
const talkMsMax = 2 ** 31 - 1 // A terminal session can last for days.
const outputBytesMax = 1 << 20

type Port = Ref<RuncProtocol>
type AnyContext = Pick<Context<unknown>, 'nowMs' | 'run' | 'tell'>
type Names = Pick<Exec, 'id' | 'container'>

/** Runs a command until it exits, or kills it at its timeout. */
export function* runToEnd(ctx: AnyContext, port: Port, names: Names, { argv, stdin, timeoutMs }: ExecCommand): Flow<ExecResult | Refusal> {
  const deadlineMs = ctx.nowMs + timeoutMs
  const command = { ...names, argv, tty: false, stdin: stdin !== undefined }
  const opened: Outcome<Source<Output>> = yield* open(port, portTimeoutMs, 'exec', command, windowItems)
  if (!opened.ok) return passOn(opened.error)
  if (stdin !== undefined) {
    ctx.tell(port, 'write', { id: names.id, bytes: stdin })
    ctx.tell(port, 'endInput', { id: names.id })
  }
  const written = { stdout: [] as Uint8Array[], stderr: [] as Uint8Array[] }
  const room = { stdout: outputBytesMax, stderr: outputBytesMax }
  const result = (code: number, timedOut: boolean): ExecResult => ({
    code,
    stdout: concatBytes(written.stdout),
    stderr: concatBytes(written.stderr),
    timedOut
  })
  try {
    while (ctx.nowMs < deadlineMs) {
      const batch = yield* opened.value.next(deadlineMs - ctx.nowMs)
      if (batch.kind === 'failed') return passOn(batch.error)
      if (batch.kind !== 'items') break
      for (const item of batch.items) {
        if ('exitCode' in item) return result(item.exitCode, false)
        if (room[item.stream] > 0) written[item.stream].push(item.bytes.subarray(0, room[item.stream]))
        room[item.stream] -= item.bytes.length
      }
    }
    return result(137, true)
  } finally {
    opened.value.close()
  }
}

/** Runs an interactive command, and kills it if the client disconnects. */
export function* talkWith(ctx: AnyContext, port: Port, names: Names, talk: ContainerTalk): Flow<TalkEnd | Refusal> {
  const { id } = names
  const command = { ...names, argv: talk.argv ?? [], tty: talk.tty, stdin: talk.stdin }
  const opened: Outcome<Source<Output>> = yield* open(port, portTimeoutMs, 'exec', command, windowItems)
  if (!opened.ok) return passOn(opened.error)
  const listening = ctx.run(
    listen(port, id, talk, event => {
      if (event === 'gone') ctx.tell(port, 'signal', { id, name: 'SIGKILL' })
      else ctx.tell(port, 'endInput', { id })
    })
  )
  try {
    for (;;) {
      const batch = yield* opened.value.next()
      if (batch.kind !== 'items') return batch.kind === 'failed' ? passOn(batch.error) : refuse('failed', 'the command has no exit code')
      for (const item of batch.items) {
        if ('exitCode' in item) return { code: item.exitCode }
        yield* say(talk, item, talkMsMax)
      }
    }
  } finally {
    listening.cancel()
    opened.value.close()
  }
}

/** Forwards a client's input to a process until the client disconnects. */
export function* listen(port: Port, id: string, talk: ContainerTalk, heard: (event: 'end' | 'gone') => void): Flow<void> {
  for (;;) {
    const next = yield* ask(talk.with.port, talkMsMax, 'hear', { id: talk.with.id })
    if (!next.ok || next.value.kind === 'gone') return heard('gone')
    const said = next.value
    if (said.kind === 'resize') yield* ask(port, portTimeoutMs, 'resizeTerminal', { id, columns: said.columns, rows: said.rows })
    else if (!talk.stdin) continue
    else if (said.kind === 'end') heard('end')
    else yield* ask(port, talkMsMax, 'write', { id, bytes: said.bytes })
  }
}

/** Sends output to a client. Returns false if it has disconnected or does not accept the data in time. */
export function* say(talk: ContainerTalk, { stream, bytes }: Extract<Output, { bytes: unknown }>, timeoutMs: number): Flow<boolean> {
  return !talk[stream] || (yield* ask(talk.with.port, timeoutMs, 'say', { id: talk.with.id, stream, bytes })).ok
}
