// Describes how processes are asked to stop.

import { isWindows } from './operating-system.js'

/**
 * Whether one process can send a signal to another. On Windows, `kill` always ends its target at once, and nothing
 * pauses it.
 */
export const hasSignals = !isWindows

/** Ctrl-C, a request to terminate, and a closed terminal. Windows has Ctrl-Break instead of the second. */
export const stopSignals = ['SIGINT', isWindows ? 'SIGBREAK' : 'SIGTERM', 'SIGHUP'] as const

/**
 * Options of `spawn` for a child that cleans up after its parent has exited. On Windows, Node kills all other children
 * then.
 */
export const survivesParent = { detached: isWindows, windowsHide: true } as const
