// Creates the PID, mount and IPC namespaces of one node, and runs commands in them. The node shares the cluster's
// network namespace.
//
// The init process is a shell that reads commands from a pipe that this thread holds. The shell forks much faster than
// Node.js, where every `spawn` copies the page tables of the whole cluster.
//
// However this thread or process ends, the pipe closes, and the kernel removes all of the node's processes and mounts.
//
// The commands are trusted and can access the host's files, so they must never be visible to a container.

import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process'
import * as fs from 'node:fs'
import * as net from 'node:net'
import * as path from 'node:path'
import { createInterface } from 'node:readline'
import { quote } from 'shlex'

/** A command that runs in the node. The caller must read both stdout and stderr to the end. */
export interface NodeProcess {
  readonly pid: number // The PID in the node's PID namespace.
  readonly stdin: net.Socket
  readonly stdout: net.Socket
  readonly stderr: net.Socket
  /** Resolves with the exit code, or with 128 plus the signal number. */
  readonly exited: Promise<number>
}

type Pipes = Pick<NodeProcess, 'stdin' | 'stdout' | 'stderr'>

const stderrCharsMax = 2_000
const systemPath = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin'
const { O_RDONLY, O_RDWR, O_NONBLOCK } = fs.constants

/** Quotes the arguments and joins them into a command line for sh. */
export const shellQuote = (args: readonly string[]): string =>
  args.map(word => quote(word.replaceAll('\0', ''))).join(' ')

export class NodeNamespaces {
  /** The path of a tmpfs that is mounted only inside the node. This thread accesses it through `toHostPath`. */
  readonly runFolder: string
  /** A directory on disk that has the same path inside and outside the node. It is removed when the node stops. */
  readonly scratchFolder: string
  /** Resolves, with the reason, when all processes of the node are gone. */
  readonly ended: Promise<string>
  /** The PATH for commands that run in the node. */
  readonly path = [...(process.env.PATH ?? '').split(':').filter(path.isAbsolute), systemPath].join(':')
  readonly #initShell: ChildProcessWithoutNullStreams
  readonly #listeners = new Map<string, (word: string, value: number) => void>()
  readonly #exitScripts: string[] = []
  #endReason: string | undefined
  #lastJobId = 0
  #pid = 0

  /** `folder` must belong to this node alone, because everything that earlier incarnations left in it is removed. */
  static async open(folder: string): Promise<NodeNamespaces> {
    fs.mkdirSync(folder, { recursive: true, mode: 0o700 })
    const leftovers = fs.readdirSync(folder).map(name => path.join(folder, name))
    const node = new NodeNamespaces(fs.mkdtempSync(path.join(fs.realpathSync(folder), 'life-')))
    const mounts = [
      ['-t', 'proc', '-o', 'nosuid,nodev,noexec', 'proc', '/proc'],
      // The bind mount lets a single `umount` detach everything below this directory.
      ['--bind', node.scratchFolder, node.scratchFolder],
      ['-t', 'tmpfs', '-o', 'mode=700', 'run', node.runFolder],
      // runc bind-mounts devices from /dev into containers, whose root user may own them. A read-only mount prevents
      // that user from changing their modes.
      ['-o', 'remount,bind,ro', '/dev']
    ]
    const prepare = mounts.map(args => shellQuote(['mount', '-n', ...args])).join(' && ')
    if ((await node.#runJob(() => prepare)) !== 0) {
      node.close()
      throw new Error(await node.ended)
    }
    if (leftovers.length > 0) void node.run(['rm', '-rf', '--', ...leftovers]).catch(() => undefined)
    return node
  }

  private constructor(folder: string) {
    this.scratchFolder = folder
    this.runFolder = path.join(folder, 'run')
    fs.mkdirSync(this.runFolder)
    const env = { PATH: this.path, LC_ALL: 'C' }
    const flags = ['--mount', '--propagation', 'slave', '--pid', '--ipc', '--fork']
    this.#initShell = spawn('unshare', [...flags, 'sh'], { env, cwd: '/', detached: true })
    let stderrTail = ''
    this.#initShell.stderr.on('data', (bytes: Buffer) => (stderrTail = `${stderrTail}${bytes}`.slice(-stderrCharsMax)))
    this.#initShell.stdin.on('error', () => undefined) // The failure is reported through `ended`.
    createInterface({ input: this.#initShell.stdout }).on('line', line => {
      const [job = '', word = '', value] = line.split(' ')
      this.#listeners.get(job)?.(word, Number(value))
    })
    this.ended = new Promise<string>(resolve => {
      this.#initShell.on('error', error => resolve(error.message)).on('close', () => resolve(stderrTail.trim()))
    }).then(reason => {
      this.#endReason = `the node's namespaces have ended${reason === '' ? '' : `: ${reason}`}`
      for (const listener of [...this.#listeners.values()]) listener('exit', 137)
      return this.#endReason
    })
    this.#listeners.set('first', (_word, pid) => {
      this.#listeners.delete('first')
      this.#pid = pid
    })
    // This reads the host PID, because the host's /proc is still mounted.
    this.#initShell.stdin.write('read pid _ </proc/self/stat; echo first is $pid\n')
    this.addExitScript(':')
  }

  /** The host PID of the node's init process. */
  get pid(): number {
    return this.#pid
  }

  /**
   * Converts an absolute path inside the node to a path that this thread can open. The path must not pass through an
   * absolute symlink.
   */
  toHostPath(inside: string): string {
    if (this.#endReason !== undefined) throw new Error(this.#endReason)
    return `/proc/${this.#pid}/root${inside}`
  }

  /** Runs a command to completion and returns its stdout. Rejects with its stderr if the exit code is not 0. */
  run(argv: readonly string[], input?: string): Promise<string> {
    return this.script(shellQuote(argv), input)
  }

  /** Like `run`, but takes a shell script. The script stops at the first command that fails. */
  async script(lines: string, input = ''): Promise<string> {
    let files: readonly string[] = []
    const code = await this.#runJob(job => {
      files = this.#stdioFilesOf(job)
      const [stdinFile, out, err] = files.map(file => shellQuote([file]))
      fs.writeFileSync(this.toHostPath(files[0] as string), input)
      return `(set -e\n${lines}\n) <${stdinFile} >${out} 2>${err}`
    })
    const [, out = '', err = ''] = files.map(file => {
      const text = fs.readFileSync(this.toHostPath(file), 'utf8')
      fs.unlinkSync(this.toHostPath(file))
      return text
    })
    if (code !== 0) throw new Error(err.trim().slice(-stderrCharsMax) || `exit code ${code}`)
    return out
  }

  /** Starts a command whose stdin, stdout and stderr are piped to this thread. */
  start(argv: readonly string[], cwd = '/'): Promise<NodeProcess> {
    return new Promise((resolve, reject) => {
      let files: readonly string[] = []
      let pipes: Promise<Pipes> | undefined
      let hasStarted = false
      const buildScript = (job: string): string => {
        files = this.#stdioFilesOf(job)
        const [stdinFile, out, err] = files.map(file => shellQuote([file]))
        // Opening a FIFO blocks until its other end is opened.
        const opened = `${shellQuote(['cd', cwd])} || exit; exec 4<${stdinFile} 5>${out} 6>${err}; read pid _ </proc/self/stat; echo ${job} started $pid`
        return `mkfifo ${stdinFile} ${out} ${err} && echo ${job} made && (${opened}; exec ${shellQuote(argv)} <&4 >&5 2>&6 4<&- 5>&- 6>&-)`
      }
      const exited: Promise<number> = this.#runJob(buildScript, (word, pid) => {
        const outside = files.map(file => this.toHostPath(file))
        hasStarted = word === 'started'
        pipes ??= openPipes(outside)
        pipes
          .then(streams => {
            if (word !== 'started') return
            for (const file of outside) fs.unlinkSync(file)
            resolve({ pid, ...streams, exited })
          })
          .catch(reject)
      })
      exited
        .then(async () => {
          if (!hasStarted) reject(new Error(this.#endReason ?? `could not start ${argv[0]}`))
          const streams = await pipes
          streams?.stdin.destroy()
        })
        .catch(reject)
    })
  }

  /** Sends a signal to processes of the node. Processes that have already exited are skipped. */
  kill(signal: number, ...pids: readonly number[]): void {
    if (pids.length > 0) this.#initShell.stdin.write(`kill -s ${signal} -- ${pids.join(' ')} 2>/dev/null\n`)
  }

  /**
   * Registers a script that the node's init process runs on exit, even if kabuki is killed with SIGKILL. By then, all
   * other processes of the node have been sent SIGKILL.
   */
  addExitScript(lines: string): void {
    this.#exitScripts.push(lines)
    // Directories of persistent volumes are mounted below the scratch folder, so `rm` may only run once they are
    // unmounted.
    const remove = `${shellQuote(['umount', '-ncl', this.scratchFolder])} && ${shellQuote(['rm', '-rf', '--', this.scratchFolder])}`
    const all = ['kill -9 -1 2>/dev/null', ...this.#exitScripts.map(script => `(${script}\n)`), remove].join('\n')
    this.#initShell.stdin.write(`${shellQuote(['trap', `trap '' PIPE\n${all}`, 'EXIT'])}\n`)
  }

  close(): void {
    this.#initShell.stdin.end()
  }

  #stdioFilesOf(job: string): readonly string[] {
    return ['in', 'out', 'err'].map(name => `${this.runFolder}/${job}.${name}`)
  }

  /**
   * Runs a script in the background. It uses `setsid` because commands started with `&` would ignore SIGINT and
   * SIGQUIT.
   */
  #runJob(buildScript: (job: string) => string, onEvent?: (word: string, value: number) => void): Promise<number> {
    return new Promise(resolve => {
      if (this.#endReason !== undefined) throw new Error(this.#endReason)
      const job = String(++this.#lastJobId)
      const line = `trap 'echo ${job} exit $?' EXIT\n${buildScript(job)}`
      this.#listeners.set(job, (word, value) => {
        if (word !== 'exit') return onEvent?.(word, value)
        this.#listeners.delete(job)
        resolve(value)
      })
      this.#initShell.stdin.write(
        `${shellQuote(['setsid', '-f', 'sh', '-c', line])} </dev/null || echo ${job} exit 126\n`
      )
    })
  }
}

async function openPipes(files: readonly string[]): Promise<Pipes> {
  const opening = files.map(async (file, index) => {
    const writable = index === 0
    const fd = await openForSocket(file, (writable ? O_RDWR : O_RDONLY) | O_NONBLOCK)
    return new net.Socket({ fd, writable, readable: !writable }).on('error', () => undefined)
  })
  const [stdin, stdout, stderr] = (await Promise.all(opening)) as [net.Socket, net.Socket, net.Socket]
  return { stdin, stdout, stderr }
}

/**
 * Opens a file descriptor that a socket can own exclusively.
 *
 * A worker thread tracks the descriptors from `fs.open` and does not notice when a socket closes one. On exit it closes
 * that number again, even if it has been reused. A FileHandle can release its descriptor, but only through a method
 * internal to Node.js.
 */
async function openForSocket(file: string, flags: number): Promise<number> {
  const handle = await fs.promises.open(file, flags)
  const { fd } = handle
  const properties: readonly { releaseFD?(): void }[] = Reflect.ownKeys(handle).map(key => Reflect.get(handle, key))
  const native = properties.find(property => typeof property?.releaseFD === 'function')
  if (native?.releaseFD === undefined)
    throw new Error(`real containers do not work with Node ${process.version}: use Node 26`)
  native.releaseFD()
  return fd
}
