// Lets the inner process recognize itself. Every command loads this file, so it imports nothing.

/** A variable with the pid of the outer process. Children inherit it, but not Node's channel. */
export const innerMark = '_kabuki_outer'

export const isInner = (): boolean => process.env[innerMark] !== undefined && process.send !== undefined

/** The process that the user started. */
export const clusterPid = (): number => (isInner() ? Number(process.env[innerMark]) : process.pid)
