// The preload of `as-macos`: Node reports darwin, finds no /proc, /sys or /dev/shm, and has macOS's socket names and slow syncs.

const fs = require('node:fs')
const net = require('node:net')
const path = require('node:path')
const threads = require('node:worker_threads')

const syncMs = Number(process.env.MACOS_SYNC_MS ?? 0)
const socketBytesMax = 103

Object.defineProperty(process, 'platform', { value: 'darwin' })
Object.assign(require('node:os'), { platform: () => 'darwin', type: () => 'Darwin' })

// kabuki drops preloads from its child processes and threads, so this one passes itself on.
process.execPath = path.join(__dirname, 'node')
threads.Worker = class extends threads.Worker {
  constructor(file, options) {
    super(file, { ...options, execArgv: ['--require', __filename] })
  }
}

function wrap(owner, name, change) {
  const real = owner[name]
  if (real !== undefined) owner[name] = new Proxy(real, { apply: (_, self, args) => real.apply(self, change(...args)) })
}

const hidden = file => (/^\/(proc|sys|dev\/shm)(\/|$)/.test(String(file)) ? `/not-on-macos${file}` : file)
for (const name of 'access appendFile exists lstat open opendir readFile readdir readlink stat statfs writeFile'.split(
  ' '
))
  for (const [owner, key] of [
    [fs, name],
    [fs, `${name}Sync`],
    [fs.promises, name]
  ])
    wrap(owner, key, (file, ...rest) => [hidden(file), ...rest])

// libuv turns both kinds of sync into F_FULLFSYNC.
for (const name of ['fsyncSync', 'fdatasyncSync'])
  wrap(fs, name, descriptor => {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, syncMs)
    return [descriptor]
  })

wrap(net.Server.prototype, 'listen', (...args) => {
  const name = args[0]?.path ?? args[0]
  if (typeof name === 'string' && (name.startsWith('\0') || Buffer.byteLength(name) > socketBytesMax))
    throw Object.assign(new Error(`listen EINVAL: invalid argument ${name}`), { code: 'EINVAL' })
  return args
})

require('node:module').syncBuiltinESMExports()
