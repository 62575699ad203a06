// The interactive full-screen programs: vi, less, more, top and watch. Without a terminal, they fall back to plain
// output where that makes sense.

import { fromByteString, joinLines, toByteString } from '../system/byte-strings.js'
import { spawn } from '../system/command-lookup.js'
import { ProgramError, strerror } from '../system/errors.js'
import { parseOptions } from '../system/getopt-parser.js'
import { readAll, readFile } from '../system/input-readers.js'
import type { Process, Program } from '../system/process.js'
import { Pipe } from '../system/streams.js'
import type { ShellTerminal } from '../terminal/terminal.js'
import { ViEditor } from '../terminal/vi-editor.js'
import { listProcesses } from './processes.js'

/** These sequences switch to and from xterm's alternate screen. */
const [enterAlternateScreen, leaveAlternateScreen] = ['\x1b[?1049h', '\x1b[?1049l']
const [ctrlC, secondMs] = ['\x03', 1000]

const terminalOf = ({ files }: Process): ShellTerminal | undefined => files.get(1)?.terminal
const printText = (process: Process, text: string): Promise<void> => process.print(toByteString(text))

/** Returns the escape sequences that redraw the whole screen and position the cursor. */
const renderScreen = (lines: readonly string[], row: number, column: number): string =>
  `\x1b[H${lines.map(line => `${line}\x1b[K`).join('\r\n')}\x1b[J\x1b[${row + 1};${column + 1}H`

async function withAlternateScreen(process: Process, run: () => Promise<void>): Promise<void> {
  await process.print(enterAlternateScreen)
  await run()
  await process.print(leaveAlternateScreen)
}

const vi: Program = async (process, args) => {
  const [name = ''] = parseOptions(args, '').expectOperands(0, 1) as readonly string[]
  const terminal = terminalOf(process)
  if (terminal === undefined) throw new ProgramError('there is no terminal here: kubectl exec -it gives one')
  const text = name === '' ? '' : await readFile(process, name).catch(() => undefined)
  const editor = new ViEditor(fromByteString(name), fromByteString(text ?? ''), text === undefined)
  return withAlternateScreen(process, async () => {
    for (;;) {
      const { lines, row, column } = editor.view(terminal.rows, terminal.columns)
      await printText(process, renderScreen(lines, row, column))
      const key = await terminal.readKey(process.signal)
      if (key === undefined) return
      const { write, shouldQuit = false } = editor.press(key)
      const isWritten =
        write === undefined || (await saveFile(process, editor, write.path ?? fromByteString(name), write.text))
      if (shouldQuit && isWritten) return
    }
  })
}

async function saveFile(process: Process, editor: ViEditor, path: string, text: string): Promise<boolean> {
  try {
    await process.fs.writeFile(process.path(toByteString(path)), text)
    editor.markSaved(path)
    return true
  } catch (error) {
    editor.message = `"${path}" ${strerror(error)}`
    return false
  }
}

/** Implements `less` and `more`. The options -S, -R, -r, -F and -X are accepted but have no effect. */
const less: Program = async (process, args) => {
  const { operands } = parseOptions(args, 'S R r F X')
  const terminal = terminalOf(process)
  let text = ''
  for (const name of operands.length > 0 ? operands : ['-']) text += await readFile(process, name)
  const lines = terminal === undefined ? [] : fromByteString(text).replace(/\n$/, '').split('\n')
  if (terminal === undefined || lines.length < terminal.rows) return process.print(text)
  return withAlternateScreen(process, async () => {
    let top = 0
    for (;;) {
      const pageRows = terminal.rows - 1
      const last = Math.max(0, lines.length - pageRows)
      top = Math.max(0, Math.min(top, last))
      const visible = lines.slice(top, top + pageRows).map(line => line.slice(0, terminal.columns))
      await printText(process, renderScreen([...visible, top === last ? '(END)' : ':'], pageRows, top === last ? 5 : 1))
      const key = await terminal.readKey(process.signal)
      if (key === undefined || key === 'q' || key === ctrlC) return
      top += scrollKeys[key]?.(pageRows) ?? 0
    }
  })
}

const [toTop, toBottom] = [Number.MIN_SAFE_INTEGER, Number.MAX_SAFE_INTEGER]
const scrollKeys: Readonly<Record<string, (pageRows: number) => number>> = {
  ' ': pageRows => pageRows,
  f: pageRows => pageRows,
  '\x1b[6~': pageRows => pageRows,
  b: pageRows => -pageRows,
  '\x1b[5~': pageRows => -pageRows,
  '\r': () => 1,
  j: () => 1,
  '\x1b[B': () => 1,
  k: () => -1,
  '\x1b[A': () => -1,
  g: () => toTop,
  G: () => toBottom
}

/** Resource usage is not tracked per process. `kubectl top` reports it for the whole container. */
async function formatProcessTable(process: Process): Promise<string[]> {
  const rows = (await listProcesses(process)).map(
    ({ pid, command }) => `${String(pid).padStart(5)} root     S     0:00 ${fromByteString(command)}`
  )
  return [`Tasks: ${rows.length} total, of this container`, '', '  PID USER     STAT  TIME COMMAND', ...rows]
}

const top: Program = async (process, args) => {
  const options = parseOptions(args, 'b n= d=')
  const [terminal, delayMs] = [terminalOf(process), (options.number('d') ?? 3) * secondMs]
  if (terminal !== undefined && !options.has('b', 'n'))
    return withAlternateScreen(process, () =>
      refreshUntilQuit(process, terminal, delayMs, () => formatProcessTable(process))
    )
  for (let remaining = options.number('n') ?? 1; remaining > 0; remaining--) {
    await printText(process, joinLines(await formatProcessTable(process)))
    if (remaining > 1) await process.sleep(delayMs)
  }
}

const watch: Program = async (process, args) => {
  const options = parseOptions(args, '+ n|interval= t|no-title')
  const [terminal, seconds, script] = [
    terminalOf(process),
    options.number('n') ?? 2,
    options.expectOperands(1).join(' ')
  ]
  const render = async (): Promise<readonly string[]> => {
    const pipe = new Pipe()
    const reader = pipe.reader().retain()
    spawn(process, ['/bin/sh', '-c', script], child => {
      for (const fd of [1, 2]) child.setFile(fd, pipe.writer())
    })
    const text = await readAll(process, reader).finally(() => reader.release())
    return fromByteString(`${options.has('t') ? '' : `Every ${seconds.toFixed(1)}s: ${script}\n\n`}${text}`).split('\n')
  }
  if (terminal !== undefined)
    return withAlternateScreen(process, () => refreshUntilQuit(process, terminal, seconds * secondMs, render))
  for (; ; await process.sleep(seconds * secondMs)) await printText(process, joinLines(await render()))
}

/** Redraws the screen periodically until the user presses q or Ctrl-C. */
async function refreshUntilQuit(
  process: Process,
  terminal: ShellTerminal,
  delayMs: number,
  render: () => Promise<readonly string[]>
): Promise<void> {
  for (;;) {
    const lines = (await render()).slice(0, terminal.rows).map(line => line.slice(0, terminal.columns))
    await printText(process, renderScreen(lines, 0, 0))
    const key = await process.withTimeout(
      delayMs,
      async signal => (await terminal.readKey(signal)) ?? (signal.aborted ? '' : 'q')
    )
    if (key === 'q' || key === ctrlC) return
  }
}

export const fullScreenPrograms: Readonly<Record<string, Program>> = { vi, vim: vi, less, more: less, top, watch }
