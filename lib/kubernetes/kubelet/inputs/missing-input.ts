// MissingInput: what a pod waits for because nobody made it: a Secret or a ConfigMap. Where programs are simulated, the one that makes it may be among
// them, and would never do so: the user is told how to.

import type { ContainerRuntime } from '../runtime.js'

const anyProgram = 'kabuki.dev/any' // An image that has no stand-in.

/** The fault as upstream says it, and what helps. */
export function withAdvice(runtime: Pick<ContainerRuntime, 'standInFor'>, namespace: string, fault: string): string {
  const [, kind, name] = /^(secret|configmap) "(.+)" not found$/.exec(fault) ?? []
  if (kind === undefined || runtime.standInFor(anyProgram) === undefined) return fault
  const command = kind === 'secret' ? 'secret generic' : kind
  return `${fault}: if a program that is simulated here should have made it, run: kubectl create ${command} ${name} -n ${namespace}`
}
