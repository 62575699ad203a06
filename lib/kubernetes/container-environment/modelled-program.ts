// Reads from a pod's spec how long its program takes, for a simulation that does not run it.

import type { LifecycleHandler, Probe } from '../kinds/index.js'

export const listenAfterAnnotation = 'kabuki.dev/listen-after'
/** Most hooks that do not simply sleep wait for connections to end. */
export const unknownHookSeconds = 5
const sleepPattern = /\bsleep (\d+(?:\.\d+)?)(m?)/

export const isHookTimeKnown = ({ sleep, exec }: LifecycleHandler): boolean =>
  sleep !== undefined || sleepPattern.test(exec?.command?.join(' ') ?? '')

export function hookMs({ sleep, exec }: LifecycleHandler): number {
  const [, number = unknownHookSeconds, minutes] = sleepPattern.exec(exec?.command?.join(' ') ?? '') ?? []
  return 1_000 * (sleep?.seconds ?? Number(number) * (minutes ? 60 : 1))
}

/** Whether a liveness probe fails until its program listens. A command does only if it names the pod itself. */
export const needsListener = ({ exec }: Probe): boolean =>
  exec === undefined || /localhost|127\.0\.0\.1/.test(String(exec.command))
