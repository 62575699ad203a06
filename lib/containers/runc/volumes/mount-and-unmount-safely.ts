// Mounts and unmounts volumes in a node's namespaces, in a way that is safe even if a container replaces a directory
// with a symlink.

import * as fs from 'node:fs'

/** The node's namespaces, as far as volumes need them. All paths are as seen from inside the node. */
export interface NodeMountNamespace {
  readonly runFolder: string
  readonly scratchFolder: string
  readonly pid: number
  readonly path: string
  readonly ended: Promise<unknown>
  toHostPath(inside: string): string
  run(argv: readonly string[]): Promise<string>
}

// The dot keeps the shell from dropping line breaks at the end of the name.
const script = `cd -P -- "$0" && [ "$(pwd -P; echo .)" = "$0\n." ] || { echo 'a directory was removed, or replaced by a link' >&2; exit 1; }
exec mount -n --no-canonicalize "$@"`

/** Runs mount(8) in `directory`, which `args` can refer to as `.`. Fails if a symlink has redirected that path. */
export const mountInDirectory = (
  node: NodeMountNamespace,
  directory: string,
  ...args: readonly string[]
): Promise<string> => node.run(['sh', '-c', script, directory, ...args])

/**
 * Unmounts by removing the mount point from another mount namespace. Since Linux 3.18, this detaches the mount without
 * touching its files.
 */
export const unmount = (mountPoint: string): void =>
  fs.lstatSync(mountPoint).isDirectory() ? fs.rmdirSync(mountPoint) : fs.unlinkSync(mountPoint)
