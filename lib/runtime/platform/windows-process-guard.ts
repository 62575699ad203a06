// Runs each command below a small Node process, its *launcher*, because Windows has no process groups.
//
// `taskkill /t` finds only the descendants of a living process, and Node's direct children die with it. So a detached
// launcher must be the command's parent, to kill the whole tree after this process has ended. The command gets a hidden
// console, which its descendants share, so no window opens. A descendant whose parent has exited escapes the kill.

import { type ChildProcess, spawn } from 'node:child_process'
import * as fs from 'node:fs'
import { constants } from 'node:os'
import * as path from 'node:path'
import type { ProcessExit, ProcessGuard, ProcessTree, TreeOptions } from './process-trees.js'
import { type CommandLine, windowsTool } from './program-lookup.js'

type LauncherReply = { readonly pid: number } | { readonly error: object }

/**
 * A launcher that killed its command exits with this plus the signal's number. Windows leaves this range to
 * applications.
 */
const signalExitBase = 0x206b_6200
const removalOptions = { recursive: true, force: true, maxRetries: 5 }

/** The first message describes the command. Each later one is `acknowledge` or the name of a signal. */
const launcherScript = `
const { spawn, spawnSync } = require('node:child_process'), fs = require('node:fs'), os = require('node:os')
process.once('message', ({ file, args, options, folder, taskkill, wmic }) => {
  const fail = ({ message, code }) => process.send({ error: { message, code } })
  let child, killedBy
  try { child = spawn(file, args, options).on('error', fail) } catch (error) { fail(error) }
  if (child?.pid === undefined) return
  const kill = signal => {
    if (killedBy !== undefined) return
    killedBy = signal
    const { stdout } = spawnSync(taskkill, ['/f', '/t', '/pid', child.pid], { windowsHide: true, timeout: 30000 })
    // Wine's taskkill lacks /t and prints its usage. Wine lists parents before their children.
    if (String(stdout).includes('[/f] [/im ')) {
      const list = spawnSync(wmic, ['process', 'get', 'ParentProcessId,ProcessId'], { windowsHide: true, timeout: 5000 })
      const tree = []
      for (const [, parent, pid] of String(list.stdout).replaceAll('\\0', '').matchAll(/(\\d+) +(\\d+)/g))
        if (+pid === child.pid || tree.includes(+parent)) tree.push(+pid)
      for (const pid of tree) try { process.kill(pid) } catch {}
    }
    child.kill()
  }
  const signals = child.stdio[3]?.on('error', () => {}).on('data', unhandled => kill(String(unhandled).split(' ')[0]))
  let exitCode, isAcknowledged
  const finish = () => {
    if (exitCode === undefined || (process.connected && !isAcknowledged)) return
    if (folder && !process.connected) try { fs.rmSync(folder, ${JSON.stringify(removalOptions)}) } catch {}
    process.exit(exitCode)
  }
  const handle = signal => {
    if (signal === 'acknowledge') isAcknowledged = true
    else if (exitCode === undefined) signals && signal !== 'SIGKILL' ? signals.write(signal + ' ') : kill(signal)
    finish()
  }
  child.on('exit', code => {
    exitCode = killedBy === undefined ? code | 0 : ${signalExitBase} + (os.constants.signals[killedBy] ?? 9)
    finish()
  })
  process.on('message', handle).on('disconnect', () => handle('SIGKILL'))
  process.send({ pid: child.pid }, error => error && handle('SIGKILL'))
})`

/** A Node program preloads this. It emits the launcher's signals, and sends back those that have no listener. */
const signalReceiverScript = `
if (process.execArgv[0] === '--require=' + __filename && require('node:worker_threads').isMainThread && process.env.KABUKI_SIGNALS) {
  process.execArgv.shift()
  delete process.env.KABUKI_SIGNALS
  const launcher = new (require('node:net').Socket)({ fd: 3 }).unref().on('error', () => {})
  launcher.on('data', names => {
    for (const name of String(names).trim().split(' ')) if (!process.emit(name, name)) launcher.write(name + ' ')
  })
}`

export class WindowsProcessGuard implements ProcessGuard {
  #folder: string | undefined
  readonly #launchers = new Map<ChildProcess, Promise<unknown>>()

  constructor(folder: string | undefined) {
    this.#folder = folder
  }

  async start(
    { file, args, ...quoting }: CommandLine,
    { env, cwd, hasInput, expectsSignals }: TreeOptions
  ): Promise<ProcessTree> {
    const preload = expectsSignals === true && /\\node\.exe$/i.test(file) ? this.#writeSignalReceiver() : []
    const receivesSignals = preload.length > 0
    const child = spawn(process.execPath, ['-e', launcherScript], {
      ...{ env: {}, cwd: path.dirname(process.execPath), detached: true, windowsHide: true },
      stdio: [hasInput === true ? 'pipe' : 'ignore', 'pipe', 'pipe', 'ipc']
    })
    const ended = new Promise(resolve => child.once('exit', resolve).once('error', resolve))
    this.#launchers.set(child, ended)
    void ended.then(() => this.#launchers.delete(child))
    const stdio = [0, 1, 2, ...(receivesSignals ? ['overlapped'] : [])]
    const options = {
      ...quoting,
      env: { ...env, ...(receivesSignals && { KABUKI_SIGNALS: '1' }) },
      cwd: path.resolve(cwd),
      stdio,
      windowsHide: true
    }
    const tools = { taskkill: windowsTool('taskkill.exe'), wmic: windowsTool('wbem/wmic.exe') }
    send(child, { file, args: [...preload, ...args], options, folder: this.#folder, ...tools })
    const reply = await new Promise<LauncherReply>(resolve => {
      child.once('message', resolve)
      void ended.then(reason => resolve({ error: { message: `${file} did not start (${reason})` } }))
    })
    if ('error' in reply) throw Object.assign(new Error(), reply.error)
    // The launcher waits for this, so that it cannot exit before the caller listens.
    send(child, 'acknowledge')
    child.channel?.unref()
    const signal = (name: string): void => void (name === 'SIGSTOP' || name === 'SIGCONT' || send(child, name))
    return { pid: reply.pid, child, receivesSignals, exitOf, signal }
  }

  async close(): Promise<void> {
    for (const launcher of this.#launchers.keys()) {
      launcher.ref()
      send(launcher, 'SIGKILL')
    }
    await Promise.all(this.#launchers.values())
    // A process that escaped may still hold a file open.
    if (this.#folder !== undefined) await fs.promises.rm(this.#folder, removalOptions).catch(() => undefined)
  }

  dismiss(): void {
    this.#folder = undefined
  }

  /** Returns the options for Node. */
  #writeSignalReceiver(): string[] {
    if (this.#folder === undefined) return []
    const file = path.join(fs.realpathSync(this.#folder), 'signals.cjs')
    if (!fs.existsSync(file)) fs.writeFileSync(file, signalReceiverScript)
    return [`--require=${file}`]
  }
}

/** Sending fails only if the launcher has exited. */
const send = (launcher: ChildProcess, message: string | object): void =>
  void (launcher.connected && launcher.send(message, () => undefined))

function exitOf(exit: ProcessExit): ProcessExit {
  const [signal] = Object.entries(constants.signals).find(([, number]) => exit.code === signalExitBase + number) ?? []
  return signal === undefined ? exit : { code: null, signal }
}
