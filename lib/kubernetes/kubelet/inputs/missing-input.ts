// Adds a hint to the error of a pod that waits for a missing Secret or ConfigMap. The program that should create the
// object may be simulated, in which case it never will. The hint tells the user how to create the object.

import type { ContainerRuntime } from '../runtime.js'

/** An image name with no stand-in of its own. It is used to test whether unknown images are simulated. */
const anyProgram = 'kabuki.dev/any'

/** Returns upstream's error message, followed by a hint if one applies. */
export function withAdvice(runtime: Pick<ContainerRuntime, 'standInFor'>, namespace: string, fault: string): string {
  const [, kind, name] = /^(secret|configmap) "(.+)" not found$/.exec(fault) ?? []
  if (kind === undefined || runtime.standInFor(anyProgram) === undefined) return fault
  const command = kind === 'secret' ? 'secret generic' : kind
  return `${fault}: if a program that is simulated here should have made it, run: kubectl create ${command} ${name} -n ${namespace}`
}
