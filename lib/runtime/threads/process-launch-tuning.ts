// Tunes a Node process that runs many threads. These settings can only be applied at launch.
//
// The first is glibc's trim threshold. glibc returns memory to the system when 128 KiB are free at the end of a
// thread's heap. Once a block of a megabyte has been freed, it permanently keeps twice that much in each heap, which
// adds up to 50 MB in a busy cluster. Setting the threshold explicitly prevents this.
//
// The second is the number of V8's background threads, which compile code and collect garbage. Node always starts four.
// With fewer processors they compete, and a get request uses 25% more CPU. The best number is one less than the number
// of processors.

import { availableParallelism } from 'node:os'
import { setFlagsFromString } from 'node:v8'

const trimThresholdVariable = 'MALLOC_TRIM_THRESHOLD_'
/** Says that kabuki set the threshold, and not the user. */
const tunedVariable = '_kabuki_tuned'
const trimThresholdBytes = 128 << 10
/** With at least this many processors, Node's default number of V8 background threads is fine. */
const defaultPoolProcessorsMin = 5
/** A size of 0 makes Node choose the pool size from the number of processors. */
const autoPoolSizeOption = '--v8-pool-size=0'

/** The environment for launching Node. The user's own variables take precedence. */
export const launchEnv = (env: NodeJS.ProcessEnv): NodeJS.ProcessEnv =>
  env[trimThresholdVariable] === undefined
    ? { ...env, [trimThresholdVariable]: String(trimThresholdBytes), [tunedVariable]: '1' }
    : { ...env }

/**
 * Removes what `launchEnv` added. glibc has read it by now, and it would slow down a user's program that inherited it.
 */
export function restoreCallerEnv(): void {
  if (process.env[tunedVariable] === undefined) return
  delete process.env[tunedVariable]
  delete process.env[trimThresholdVariable]
}

/** The options to pass to Node before the script name. */
export const launchOptions = (processors = availableParallelism()): string[] =>
  processors < defaultPoolProcessorsMin ? [autoPoolSizeOption] : []

/** V8 spends most of its compile time on inlining, and inlining large functions gains little. */
const compilerOptions = ['--max-inlined-bytecode-size-cumulative=200', '--no-flush-bytecode']
/**
 * V8 aborts if this limit drops while a background thread is inlining a larger function, so it is set only at launch.
 */
const inliningLimit = '--max-inlined-bytecode-size=100'

/**
 * V8 options for a cluster that works for minutes beside other clusters. They spend memory and startup time to save CPU
 * time: each cluster optimizes the same code again, and small heaps are collected very often.
 */
export const sustainedLoadOptions: readonly string[] = [
  inliningLimit,
  ...compilerOptions,
  '--min-semi-space-size=16',
  '--initial-old-space-size=160'
]

/** Does the same for this process, as far as V8 allows after its launch. */
export function tuneForSustainedLoad(): void {
  for (const option of [...compilerOptions, '--heap-growing-percent=200']) setFlagsFromString(option)
}

/**
 * Returns a shell script that applies the same settings and then execs `node`, which must be quoted as one shell word.
 */
export const launchText = (
  node: string
): string => `export ${trimThresholdVariable}="\${${trimThresholdVariable}:-${trimThresholdBytes}}"
[ "$(getconf _NPROCESSORS_ONLN 2>/dev/null || echo ${defaultPoolProcessorsMin})" -ge ${defaultPoolProcessorsMin} ] || set -- ${autoPoolSizeOption} "$@"
exec ${node} "$@"`
