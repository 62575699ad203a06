// Runs each command in its own process group, and a shell that cleans up if this process cannot. A descendant that
// creates its own process group escapes this.

import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import type { Socket } from 'node:net'
import type { ProcessGuard, ProcessTree, TreeOptions } from './process-trees.js'
import type { CommandLine } from './program-lookup.js'

/**
 * The script reads the current process groups from its input. When the input closes, it kills them and removes the
 * folder. It retries the removal once, in case a dying process was still writing there.
 */
const guardScript =
  'while read -r line; do groups=$line; done; for group in $groups; do kill -9 "-$group"; done; [ -z "$1" ] || rm -rf -- "$1" || { sleep 1; rm -rf -- "$1"; }'

export class UnixProcessGuard implements ProcessGuard {
  readonly #shell: ChildProcess
  readonly #ended: Promise<unknown>
  readonly #groups = new Set<number>()

  constructor(folder = '') {
    // The shell runs in its own session, so that Ctrl-C does not reach it.
    this.#shell = spawn('/bin/sh', ['-c', guardScript, 'kabuki-guard', folder], {
      detached: true,
      stdio: ['pipe', 'ignore', 'ignore']
    })
    this.#ended = new Promise(resolve => this.#shell.once('exit', resolve).once('error', resolve))
    ;(this.#shell.stdin?.on('error', () => undefined) as Socket | undefined)?.unref()
    this.#shell.unref()
  }

  async start({ file, args }: CommandLine, { env, cwd, hasInput }: TreeOptions): Promise<ProcessTree> {
    const child = spawn(file, args, {
      env,
      cwd,
      detached: true,
      stdio: [hasInput === true ? 'pipe' : 'ignore', 'pipe', 'pipe']
    })
    const { pid } = child
    if (pid === undefined) throw (await once(child, 'error'))[0]
    const signal: ProcessTree['signal'] = (name, to) => {
      try {
        process.kill(to === 'group' ? -pid : pid, name)
      } catch {
        // The processes have already exited.
      }
    }
    this.#groups.add(pid)
    this.#sendGroups()
    child.once('exit', () => {
      signal('SIGKILL', 'group')
      this.#groups.delete(pid)
      this.#sendGroups()
    })
    return { pid, child, receivesSignals: true, exitOf: exit => exit, signal }
  }

  async close(): Promise<void> {
    this.#shell.ref()
    this.#shell.stdin?.end()
    await this.#ended
  }

  dismiss(): void {
    this.#shell.kill('SIGKILL')
  }

  #sendGroups(): void {
    this.#shell.stdin?.write(`${[...this.#groups].join(' ')}\n`)
  }
}
