// Finds etcd and etcdctl for tests, on the PATH or else in Debian's packages.

import { spawnSync } from 'node:child_process'
import * as path from 'node:path'
import { unpackDebianPackage } from '../../../../build/debian-packages.js'

type Found = { readonly path: string } | { readonly missing: string }

const packages = { etcd: 'etcd-server', etcdctl: 'etcd-client' } as const

/** Returns the program's path, or the reason why it is unavailable, which tests use as their skip message. */
export function findProgram(name: keyof typeof packages): Found {
  const runs = (file: string): boolean => spawnSync(file, ['--help']).error === undefined
  if (runs(name)) return { path: name }
  try {
    const file = path.join(unpackDebianPackage(packages[name]), 'usr', 'bin', name)
    if (runs(file)) return { path: file }
    throw new Error('it does not run')
  } catch (error) {
    return {
      missing: `NO ${name.toUpperCase()} ON THE PATH, and Debian's ${packages[name]} cannot be unpacked: ${(error as Error).message}`
    }
  }
}
