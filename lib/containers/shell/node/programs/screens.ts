// The interactive full-screen programs: vi, less, more, top and watch. Without a terminal, they fall back to plain
// output where that makes sense.

import { asLines, decoded, encoded } from '../system/bytes.js'
import { spawn } from '../system/executables.js'
import { Failure, reasonOf } from '../system/failures.js'
import { parseOptions } from '../system/options.js'
import type { Process, Program } from '../system/process.js'
import { readAll, readFile } from '../system/readers.js'
import { Pipe } from '../system/streams.js'
import { Editor } from '../terminal/editor.js'
import type { ShellTerminal } from '../terminal/terminal.js'
import { listProcesses } from './processes.js'

const [opening, closing] = ['\x1b[?1049h', '\x1b[?1049l'] // These sequences switch to and from xterm's alternate screen.
const [interrupt, secondMs] = ['\x03', 1000]

const terminalOf = ({ files }: Process): ShellTerminal | undefined => files.get(1)?.terminal
const show = (process: Process, text: string): Promise<void> => process.print(encoded(text))

/** Returns the escape sequences that redraw the whole screen and position the cursor. */
const drawn = (lines: readonly string[], row: number, column: number): string =>
  `\x1b[H${lines.map(line => `${line}\x1b[K`).join('\r\n')}\x1b[J\x1b[${row + 1};${column + 1}H`

async function filled(process: Process, play: () => Promise<void>): Promise<void> {
  await process.print(opening)
  await play()
  await process.print(closing)
}

const vi: Program = async (process, args) => {
  const [name = ''] = parseOptions(args, '').expect(0, 1) as readonly string[]
  const terminal = terminalOf(process)
  if (terminal === undefined) throw new Failure('there is no terminal here: kubectl exec -it gives one')
  const text = name === '' ? '' : await readFile(process, name).catch(() => undefined)
  const editor = new Editor(decoded(name), decoded(text ?? ''), text === undefined)
  return filled(process, async () => {
    for (;;) {
      const { lines, row, column } = editor.view(terminal.rows, terminal.columns)
      await show(process, drawn(lines, row, column))
      const key = await terminal.key(process.signal)
      if (key === undefined) return
      const { write, isOver = false } = editor.press(key)
      const isWritten = write === undefined || (await written(process, editor, write.path ?? decoded(name), write.text))
      if (isOver && isWritten) return
    }
  })
}

async function written(process: Process, editor: Editor, path: string, text: string): Promise<boolean> {
  try {
    await process.fs.writeFile(process.path(encoded(path)), text)
    editor.written(path)
    return true
  } catch (error) {
    editor.message = `"${path}" ${reasonOf(error)}`
    return false
  }
}

/** The accepted options are ignored, because this pager always behaves as if they were set. */
const less: Program = async (process, args) => {
  const { operands } = parseOptions(args, 'S R r F X')
  const terminal = terminalOf(process)
  let text = ''
  for (const name of operands.length > 0 ? operands : ['-']) text += await readFile(process, name)
  const lines = terminal === undefined ? [] : decoded(text).replace(/\n$/, '').split('\n')
  if (terminal === undefined || lines.length < terminal.rows) return process.print(text)
  return filled(process, async () => {
    let top = 0
    for (;;) {
      const room = terminal.rows - 1
      const last = Math.max(0, lines.length - room)
      top = Math.max(0, Math.min(top, last))
      const shown = lines.slice(top, top + room).map(line => line.slice(0, terminal.columns))
      await show(process, drawn([...shown, top === last ? '(END)' : ':'], room, top === last ? 5 : 1))
      const key = await terminal.key(process.signal)
      if (key === undefined || key === 'q' || key === interrupt) return
      top += pages[key]?.(room) ?? 0
    }
  })
}

const [allUp, allDown] = [Number.MIN_SAFE_INTEGER, Number.MAX_SAFE_INTEGER]
const pages: Readonly<Record<string, (room: number) => number>> = {
  ' ': room => room,
  f: room => room,
  '\x1b[6~': room => room,
  b: room => -room,
  '\x1b[5~': room => -room,
  '\r': () => 1,
  j: () => 1,
  '\x1b[B': () => 1,
  k: () => -1,
  '\x1b[A': () => -1,
  g: () => allUp,
  G: () => allDown
}

/** Resource usage is not tracked per process. `kubectl top` reports it for the whole container. */
async function table(process: Process): Promise<string[]> {
  const rows = (await listProcesses(process)).map(
    ({ pid, command }) => `${String(pid).padStart(5)} root     S     0:00 ${decoded(command)}`
  )
  return [`Tasks: ${rows.length} total, of this container`, '', '  PID USER     STAT  TIME COMMAND', ...rows]
}

const top: Program = async (process, args) => {
  const options = parseOptions(args, 'b n= d=')
  const [terminal, delayMs] = [terminalOf(process), (options.number('d') ?? 3) * secondMs]
  if (terminal !== undefined && !options.has('b', 'n'))
    return filled(process, () => repeated(process, terminal, delayMs, () => table(process)))
  for (let left = options.number('n') ?? 1; left > 0; left--) {
    await show(process, asLines(await table(process)))
    if (left > 1) await process.sleep(delayMs)
  }
}

const watch: Program = async (process, args) => {
  const options = parseOptions(args, '+ n|interval= t|no-title')
  const [terminal, seconds, script] = [terminalOf(process), options.number('n') ?? 2, options.expect(1).join(' ')]
  const look = async (): Promise<readonly string[]> => {
    const pipe = new Pipe()
    const reader = pipe.reader().hold()
    spawn(process, ['/bin/sh', '-c', script], child => {
      for (const fd of [1, 2]) child.setFile(fd, pipe.writer())
    })
    const text = await readAll(process, reader).finally(() => reader.release())
    return decoded(`${options.has('t') ? '' : `Every ${seconds.toFixed(1)}s: ${script}\n\n`}${text}`).split('\n')
  }
  if (terminal !== undefined) return filled(process, () => repeated(process, terminal, seconds * secondMs, look))
  for (; ; await process.sleep(seconds * secondMs)) await show(process, asLines(await look()))
}

/** Redraws the screen periodically until the user presses q or Ctrl-C. */
async function repeated(process: Process, terminal: ShellTerminal, delayMs: number, look: () => Promise<readonly string[]>): Promise<void> {
  for (;;) {
    const lines = (await look()).slice(0, terminal.rows).map(line => line.slice(0, terminal.columns))
    await show(process, drawn(lines, 0, 0))
    const key = await process.within(delayMs, async signal => (await terminal.key(signal)) ?? (signal.aborted ? '' : 'q'))
    if (key === 'q' || key === interrupt) return
  }
}

export const screenPrograms: Readonly<Record<string, Program>> = { vi, vim: vi, less, more: less, top, watch }
