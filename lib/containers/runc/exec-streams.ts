// Streams input and output between a process in a real container and an exec or attach client.
//
// Neither side gets more than one flow-control window ahead, and a client receives all output before the exit code.

import type { ContainerSession, ExecCommand, ExecResult, SessionResult } from '../../kubernetes/kubelet/index.js'
import {
  ask,
  type Context,
  type Flow,
  type Outcome,
  open,
  propagateFailure,
  type Ref,
  type Rejection,
  reject,
  type Source
} from '../../runtime/actor/index.js'
import { concatBytes } from '../../runtime/std/index.js'
import type { ProcessOutput, RuncExecRequest, RuncProtocol } from './protocol.js'

export const windowItems = 8
export const portTimeoutMs = 120_000
const sessionMsMax = 2 ** 31 - 1 // A terminal session can last for days.
const outputBytesMax = 1 << 20

type Port = Ref<RuncProtocol>
type AnyContext = Pick<Context<unknown>, 'nowMs' | 'run' | 'tell'>
type ExecIds = Pick<RuncExecRequest, 'id' | 'container'>

/** Runs a command until it exits, or kills it at its timeout. */
export function* execToCompletion(
  ctx: AnyContext,
  port: Port,
  ids: ExecIds,
  { argv, stdin, timeoutMs }: ExecCommand
): Flow<ExecResult | Rejection> {
  const deadlineMs = ctx.nowMs + timeoutMs
  const command = { ...ids, argv, tty: false, stdin: stdin !== undefined }
  const opened: Outcome<Source<ProcessOutput>> = yield* open(port, portTimeoutMs, 'exec', command, windowItems)
  if (!opened.ok) return propagateFailure(opened.error)
  if (stdin !== undefined) {
    ctx.tell(port, 'write', { id: ids.id, bytes: stdin })
    ctx.tell(port, 'endInput', { id: ids.id })
  }
  const written = { stdout: [] as Uint8Array[], stderr: [] as Uint8Array[] }
  const remainingBytes = { stdout: outputBytesMax, stderr: outputBytesMax }
  const result = (code: number, timedOut: boolean): ExecResult => ({
    code,
    stdout: concatBytes(written.stdout),
    stderr: concatBytes(written.stderr),
    timedOut
  })
  try {
    while (ctx.nowMs < deadlineMs) {
      const batch = yield* opened.value.next(deadlineMs - ctx.nowMs)
      if (batch.kind === 'failed') return propagateFailure(batch.error)
      if (batch.kind !== 'items') break
      for (const item of batch.items) {
        if ('exitCode' in item) return result(item.exitCode, false)
        if (remainingBytes[item.stream] > 0)
          written[item.stream].push(item.bytes.subarray(0, remainingBytes[item.stream]))
        remainingBytes[item.stream] -= item.bytes.length
      }
    }
    return result(137, true)
  } finally {
    opened.value.close()
  }
}

/** Runs an interactive command, and kills it if the client disconnects. */
export function* execInteractive(
  ctx: AnyContext,
  port: Port,
  ids: ExecIds,
  session: ContainerSession
): Flow<SessionResult | Rejection> {
  const { id } = ids
  const command = { ...ids, argv: session.argv ?? [], tty: session.tty, stdin: session.stdin }
  const opened: Outcome<Source<ProcessOutput>> = yield* open(port, portTimeoutMs, 'exec', command, windowItems)
  if (!opened.ok) return propagateFailure(opened.error)
  const listening = ctx.run(
    forwardClientInput(port, id, session, event => {
      if (event === 'gone') ctx.tell(port, 'signal', { id, name: 'SIGKILL' })
      else ctx.tell(port, 'endInput', { id })
    })
  )
  try {
    for (;;) {
      const batch = yield* opened.value.next()
      if (batch.kind !== 'items')
        return batch.kind === 'failed'
          ? propagateFailure(batch.error)
          : reject('failed', 'the command has no exit code')
      for (const item of batch.items) {
        if ('exitCode' in item) return { code: item.exitCode }
        yield* sendToClient(session, item, sessionMsMax)
      }
    }
  } finally {
    listening.cancel()
    opened.value.close()
  }
}

/** Forwards a client's input to a process until the client disconnects. */
export function* forwardClientInput(
  port: Port,
  id: string,
  session: ContainerSession,
  onEvent: (event: 'end' | 'gone') => void
): Flow<void> {
  for (;;) {
    const next = yield* ask(session.with.port, sessionMsMax, 'hear', { id: session.with.id })
    if (!next.ok || next.value.kind === 'gone') return onEvent('gone')
    const input = next.value
    if (input.kind === 'resize')
      yield* ask(port, portTimeoutMs, 'resizeTerminal', { id, columns: input.columns, rows: input.rows })
    else if (!session.stdin) continue
    else if (input.kind === 'end') onEvent('end')
    else yield* ask(port, sessionMsMax, 'write', { id, bytes: input.bytes })
  }
}

/** Sends output to a client. Returns false if it has disconnected or does not accept the data in time. */
export function* sendToClient(
  session: ContainerSession,
  { stream, bytes }: Extract<ProcessOutput, { bytes: unknown }>,
  timeoutMs: number
): Flow<boolean> {
  return (
    !session[stream] || (yield* ask(session.with.port, timeoutMs, 'say', { id: session.with.id, stream, bytes })).ok
  )
}
