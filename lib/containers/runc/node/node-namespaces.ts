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

const complaintCharsMax = 2_000
const systemPath = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin'
const { O_RDONLY, O_RDWR, O_NONBLOCK } = fs.constants

/** Quotes the arguments and joins them into a command line for sh. */
export const shellWords = (words: readonly string[]): string =>
  words.map(word => `'${word.replaceAll('\0', '').replaceAll("'", "'\\''")}'`).join(' ')

export class NodeNamespaces {
  /** The path of a tmpfs that is mounted only inside the node. This thread accesses it through `fromOutside`. */
  readonly runFolder: string
  /** A directory on disk that has the same path inside and outside the node. It is removed when the node stops. */
  readonly scratchFolder: string
  /** Resolves, with the reason, when all processes of the node are gone. */
  readonly ended: Promise<string>
  /** The PATH for commands that run in the node. */
  readonly path = [...(process.env.PATH ?? '').split(':').filter(path.isAbsolute), systemPath].join(':')
  readonly #holder: ChildProcessWithoutNullStreams
  readonly #listeners = new Map<string, (word: string, value: number) => void>()
  readonly #lastScripts: string[] = []
  #whyEnded: string | undefined
  #jobLast = 0
  #pid = 0

  /** `folder` must belong to this node alone, because everything that earlier incarnations left in it is removed. */
  static async open(folder: string): Promise<NodeNamespaces> {
    fs.mkdirSync(folder, { recursive: true, mode: 0o700 })
    const earlier = fs.readdirSync(folder).map(name => path.join(folder, name))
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
    const prepare = mounts.map(words => shellWords(['mount', '-n', ...words])).join(' && ')
    if ((await node.#job(() => prepare)) !== 0) {
      node.close()
      throw new Error(await node.ended)
    }
    if (earlier.length > 0) void node.run(['rm', '-rf', '--', ...earlier]).catch(() => undefined)
    return node
  }

  private constructor(folder: string) {
    this.scratchFolder = folder
    this.runFolder = path.join(folder, 'run')
    fs.mkdirSync(this.runFolder)
    const env = { PATH: this.path, LC_ALL: 'C' }
    const flags = ['--mount', '--propagation', 'slave', '--pid', '--ipc', '--fork']
    this.#holder = spawn('unshare', [...flags, 'sh'], { env, cwd: '/', detached: true })
    let complaint = ''
    this.#holder.stderr.on('data', (bytes: Buffer) => (complaint = `${complaint}${bytes}`.slice(-complaintCharsMax)))
    this.#holder.stdin.on('error', () => undefined) // The failure is reported through `ended`.
    createInterface({ input: this.#holder.stdout }).on('line', line => {
      const [job = '', word = '', value] = line.split(' ')
      this.#listeners.get(job)?.(word, Number(value))
    })
    this.ended = new Promise<string>(resolve => {
      this.#holder.on('error', error => resolve(error.message)).on('close', () => resolve(complaint.trim()))
    }).then(why => {
      this.#whyEnded = `the node's namespaces have ended${why === '' ? '' : `: ${why}`}`
      for (const listener of [...this.#listeners.values()]) listener('exit', 137)
      return this.#whyEnded
    })
    this.#listeners.set('first', (_word, pid) => {
      this.#listeners.delete('first')
      this.#pid = pid
    })
    // This reads the host PID, because the host's /proc is still mounted.
    this.#holder.stdin.write('read pid _ </proc/self/stat; echo first is $pid\n')
    this.atEnd(':')
  }

  /** The host PID of the node's init process. */
  get pid(): number {
    return this.#pid
  }

  /**
   * Converts an absolute path inside the node to a path that this thread can open. The path must not pass through an
   * absolute symlink.
   */
  fromOutside(inside: string): string {
    if (this.#whyEnded !== undefined) throw new Error(this.#whyEnded)
    return `/proc/${this.#pid}/root${inside}`
  }

  /** Runs a command to completion and returns its stdout. Rejects with its stderr if the exit code is not 0. */
  run(argv: readonly string[], input?: string): Promise<string> {
    return this.script(shellWords(argv), input)
  }

  /** Like `run`, but takes a shell script. The script stops at the first command that fails. */
  async script(lines: string, input = ''): Promise<string> {
    let files: readonly string[] = []
    const code = await this.#job(job => {
      files = this.#filesOf(job)
      const [from, out, err] = files.map(file => shellWords([file]))
      fs.writeFileSync(this.fromOutside(files[0] as string), input)
      return `(set -e\n${lines}\n) <${from} >${out} 2>${err}`
    })
    const [, out = '', err = ''] = files.map(file => {
      const text = fs.readFileSync(this.fromOutside(file), 'utf8')
      fs.unlinkSync(this.fromOutside(file))
      return text
    })
    if (code !== 0) throw new Error(err.trim().slice(-complaintCharsMax) || `exit code ${code}`)
    return out
  }

  /** Starts a command whose stdin, stdout and stderr are piped to this thread. */
  start(argv: readonly string[], cwd = '/'): Promise<NodeProcess> {
    return new Promise((resolve, reject) => {
      let files: readonly string[] = []
      let pipes: Promise<Pipes> | undefined
      let hasStarted = false
      const lineOf = (job: string): string => {
        files = this.#filesOf(job)
        const [from, out, err] = files.map(file => shellWords([file]))
        // Opening a FIFO blocks until its other end is opened.
        const opened = `${shellWords(['cd', cwd])} || exit; exec 4<${from} 5>${out} 6>${err}; read pid _ </proc/self/stat; echo ${job} started $pid`
        return `mkfifo ${from} ${out} ${err} && echo ${job} made && (${opened}; exec ${shellWords(argv)} <&4 >&5 2>&6 4<&- 5>&- 6>&-)`
      }
      const exited: Promise<number> = this.#job(lineOf, (word, pid) => {
        const outside = files.map(file => this.fromOutside(file))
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
          if (!hasStarted) reject(new Error(this.#whyEnded ?? `could not start ${argv[0]}`))
          const streams = await pipes
          streams?.stdin.destroy()
        })
        .catch(reject)
    })
  }

  /** Sends a signal to processes of the node. Processes that have already exited are skipped. */
  kill(signal: number, ...pids: readonly number[]): void {
    if (pids.length > 0) this.#holder.stdin.write(`kill -s ${signal} -- ${pids.join(' ')} 2>/dev/null\n`)
  }

  /**
   * Registers a script that the node's init process runs on exit, even if kabuki is killed with SIGKILL. By then, all
   * other processes of the node have been sent SIGKILL.
   */
  atEnd(lines: string): void {
    this.#lastScripts.push(lines)
    // Directories of persistent volumes are mounted below the scratch folder, so `rm` may only run once they are unmounted.
    const remove = `${shellWords(['umount', '-ncl', this.scratchFolder])} && ${shellWords(['rm', '-rf', '--', this.scratchFolder])}`
    const all = ['kill -9 -1 2>/dev/null', ...this.#lastScripts.map(one => `(${one}\n)`), remove].join('\n')
    this.#holder.stdin.write(`${shellWords(['trap', `trap '' PIPE\n${all}`, 'EXIT'])}\n`)
  }

  close(): void {
    this.#holder.stdin.end()
  }

  #filesOf(job: string): readonly string[] {
    return ['in', 'out', 'err'].map(name => `${this.runFolder}/${job}.${name}`)
  }

  /** Runs a script in the background. It uses `setsid` because commands started with `&` would ignore SIGINT and SIGQUIT. */
  #job(lineOf: (job: string) => string, heard?: (word: string, value: number) => void): Promise<number> {
    return new Promise(resolve => {
      if (this.#whyEnded !== undefined) throw new Error(this.#whyEnded)
      const job = String(++this.#jobLast)
      const line = `trap 'echo ${job} exit $?' EXIT\n${lineOf(job)}`
      this.#listeners.set(job, (word, value) => {
        if (word !== 'exit') return heard?.(word, value)
        this.#listeners.delete(job)
        resolve(value)
      })
      this.#holder.stdin.write(`${shellWords(['setsid', '-f', 'sh', '-c', line])} </dev/null || echo ${job} exit 126\n`)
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
  const parts: readonly { releaseFD?(): void }[] = Reflect.ownKeys(handle).map(key => Reflect.get(handle, key))
  const native = parts.find(part => typeof part?.releaseFD === 'function')
  if (native?.releaseFD === undefined) throw new Error(`real containers do not work with Node ${process.version}: use Node 20 to 26`)
  native.releaseFD()
  return fd
}
