// Opens a file for a `using` declaration. Node's synchronous functions return a bare descriptor, which nothing closes.

import * as fs from 'node:fs'

export function openFile(file: fs.PathLike, flags: fs.OpenMode, mode?: fs.Mode): Disposable & { readonly fd: number } {
  const fd = fs.openSync(file, flags, mode)
  return { fd, [Symbol.dispose]: () => fs.closeSync(fd) }
}
