// Conversation: flows between a process of the runc port and whoever runs a command or talks with one.
//
// Guarantee: neither side is ahead of the other by more than a window, and a client hears all that was written before it hears of the end.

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
const talkMsMax = 2 ** 31 - 1 // Somebody may sit before a terminal for days.
const outputBytesMax = 1 << 20

type Port = Ref<RuncProtocol>
type AnyContext = Pick<Context<unknown>, 'nowMs' | 'run' | 'tell'>
type Names = Pick<Exec, 'id' | 'container'>

/** Runs a command to its end, or kills it when its time is over. */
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

/** Runs a command for a client. It is killed when the client goes. */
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

/** Passes what a client says on to a process, until the client is gone. */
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

/** False: the client did not take it in time, or is gone. */
export function* say(talk: ContainerTalk, { stream, bytes }: Extract<Output, { bytes: unknown }>, timeoutMs: number): Flow<boolean> {
  return !talk[stream] || (yield* ask(talk.with.port, timeoutMs, 'say', { id: talk.with.id, stream, bytes })).ok
}
