// Preloaded into Linux Node, this makes the working directory behave like `/mnt/c` in WSL: it is a 9P mount that holds
// no Unix sockets, and shows every file with the mode 777.

const fs = require('node:fs')
const { Server } = require('node:net')
const path = require('node:path')

const isOnDrive = file => typeof file === 'string' && path.resolve(file).startsWith(process.cwd())
const { listen } = Server.prototype
const { statSync, statfsSync } = fs

Server.prototype.listen = function (address, ...rest) {
  if (!isOnDrive(address?.path ?? address)) return listen.call(this, address, ...rest)
  process.nextTick(() => this.emit('error', Object.assign(new Error('listen ENOTSUP'), { code: 'ENOTSUP' })))
  return this
}
fs.statfsSync = file => ({ ...statfsSync(file), ...(isOnDrive(file) && { type: 0x01021997 }) })
fs.statSync = (file, options) => {
  const stats = statSync(file, options)
  if (typeof stats?.mode === 'number' && isOnDrive(file)) stats.mode |= 0o777
  return stats
}
require('node:module').syncBuiltinESMExports()
