// Checks that a path inside a volume cannot escape from the volume.

import type { Faults } from '../../faults.js'

/** The path must not have a `..` segment. */
export function checkNoBacksteps(faults: Faults, name: string, path: string): void {
  if (path.includes('..') && path.split('/').includes('..')) faults.invalid(name, path, "must not contain '..'")
}

/** The path must be relative and must not have a `..` segment. */
export function checkDescending(faults: Faults, name: string, path: string): void {
  if (path.startsWith('/')) faults.invalid(name, path, 'must be a relative path')
  checkNoBacksteps(faults, name, path)
}

/** Like `checkDescending`, but for a file that the kubelet writes. Names that start with two dots are reserved for the kubelet. */
export function checkLocalFile(faults: Faults, name: string, path: string): void {
  checkDescending(faults, name, path)
  if (path.startsWith('..') && path !== '..' && !path.startsWith('../')) faults.invalid(name, path, "must not start with '..'")
}
