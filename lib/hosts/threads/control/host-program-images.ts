// Adds and removes host programs as images of a running cluster. Only the control socket offers this.

import { statSync } from 'node:fs'
import * as path from 'node:path'
import type { ProgramImage } from '../../../containers/host-program/index.js'
import { formatImage, parseImage } from '../../../containers/registry/index.js'
import { findExecutable, isProgramPath, makeExecutableAdvice } from '../../../runtime/platform/index.js'
import { type AddedImages, readAddedImages, writeAddedImages } from '../saved-host-program-images.js'
import type { ChangeableCluster } from './start-stop-machines.js'
import { updateComponentArgs } from './start-stop-machines.js'

export interface ProgramOptions {
  /** The working directory. Default: the current directory. */
  readonly cwd?: string
  /** Environment variables for every pod. PATH defaults to this process's PATH. */
  readonly env?: Readonly<Record<string, string>>
  /** Append a pod's `args` to the command, even if the command is not a script. */
  readonly allowArgs?: boolean
  /**
   * Let pods set any command and variable, and run `exec` on this machine. Anyone who can create a pod then has your
   * rights.
   */
  readonly trustPods?: boolean
}

export interface NamedProgram extends ProgramOptions {
  readonly name: string
  readonly command: readonly string[]
}

export interface ListedProgram extends Omit<ProgramImage, 'env'> {
  readonly name: string
}

const programsMax = 256

export const listPrograms = ({ dataDir }: ChangeableCluster): readonly ListedProgram[] =>
  Object.entries(readAddedImages(dataDir)).map(([name, { env: _, ...program }]) => ({ name, ...program }))

/** If the request is invalid, this throws without changing anything. */
export async function addProgram(
  cluster: ChangeableCluster,
  request: NamedProgram
): Promise<{ readonly name: string; readonly replaced: boolean }> {
  if (cluster.config.runtime === 'simulated')
    throw new Error('a cluster with --runtime simulated runs no programs: start it without that flag')
  const name = fullName(request.name)
  const images = readAddedImages(cluster.dataDir)
  const replaced = Object.hasOwn(images, name)
  if (!replaced && Object.keys(images).length >= programsMax)
    throw new Error(`a cluster can have at most ${programsMax} programs: \`kabuki image remove\` removes one`)
  await saveAndApply(cluster, { ...images, [name]: validateProgram(request) })
  return { name, replaced }
}

/** Returns the image's full name, or null if no program has that name. */
export async function removeProgram(
  cluster: ChangeableCluster,
  request: { readonly name: string }
): Promise<string | null> {
  const reference = parseImage(String(request.name))
  const name = reference === undefined ? '' : formatImage(reference)
  const { [name]: program, ...others } = readAddedImages(cluster.dataDir)
  if (program === undefined) return null
  await saveAndApply(cluster, others)
  return name
}

async function saveAndApply(cluster: ChangeableCluster, images: AddedImages): Promise<void> {
  writeAddedImages(cluster.dataDir, images)
  await updateComponentArgs(cluster)
}

function fullName(name: string): string {
  const reference = typeof name === 'string' ? parseImage(name) : undefined
  if (reference === undefined || reference.digest !== '')
    throw new Error(
      `${JSON.stringify(name)} is not a valid image name: use lower case and an optional tag, such as myapp:1`
    )
  return formatImage(reference)
}

function validateProgram({ command, cwd = '', env = {}, allowArgs, trustPods }: NamedProgram): ProgramImage {
  const isText = (arg: unknown): boolean => typeof arg === 'string' && !arg.includes('\0')
  if (!Array.isArray(command) || command.length === 0 || !command.every(isText))
    throw new Error("the command of an image must be a list of strings, such as ['node', 'server.js']")
  for (const [name, value] of Object.entries(env))
    if (!/^[^=\s\0]+$/.test(name) || !isText(value))
      throw new Error(`the variable ${JSON.stringify(name)} needs a name without spaces and a string value`)
  if (!path.isAbsolute(cwd) || statSync(cwd, { throwIfNoEntry: false })?.isDirectory() !== true)
    throw new Error(`${cwd} is not a directory`)
  const [first = ''] = command
  if (findExecutable(first, env.PATH ?? '', cwd) === undefined)
    throw new Error(`${JSON.stringify(first)} ${notRunnableReason(first, cwd)}`)
  return { command, cwd, env, allowArgs: allowArgs === true, trustPods: trustPods === true }
}

function notRunnableReason(arg: string, cwd: string): string {
  if (/^\w+=/.test(arg)) return `is not a program: set variables with --env ${arg}`
  if (/\s/.test(arg)) return 'is not a program: pass each argument separately, or put `sh -c` before it'
  if (statSync(path.resolve(cwd, arg), { throwIfNoEntry: false })?.isFile() !== true)
    return isProgramPath(arg) ? `does not exist in ${cwd}` : 'is not on PATH'
  return isProgramPath(arg)
    ? `is not executable: name its interpreter first, or ${makeExecutableAdvice}`
    : `is not on PATH: name its interpreter first, or use ./${arg}`
}
