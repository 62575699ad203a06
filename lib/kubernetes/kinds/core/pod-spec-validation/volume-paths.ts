// Checks that a path inside a volume cannot escape from the volume.

import type { FieldValidator } from '../../field-validator.js'

/** The path must not have a `..` segment. */
export function checkNoBacksteps(validator: FieldValidator, name: string, path: string): void {
  if (path.includes('..') && path.split('/').includes('..')) validator.invalid(name, path, "must not contain '..'")
}

/** The path must be relative and must not have a `..` segment. */
export function checkDescendingPath(validator: FieldValidator, name: string, path: string): void {
  if (path.startsWith('/')) validator.invalid(name, path, 'must be a relative path')
  checkNoBacksteps(validator, name, path)
}

/**
 * Like `checkDescendingPath`, but for a file that the kubelet writes. Names that start with two dots are reserved for
 * the kubelet.
 */
export function checkLocalFile(validator: FieldValidator, name: string, path: string): void {
  checkDescendingPath(validator, name, path)
  if (path.startsWith('..') && path !== '..' && !path.startsWith('../'))
    validator.invalid(name, path, "must not start with '..'")
}
