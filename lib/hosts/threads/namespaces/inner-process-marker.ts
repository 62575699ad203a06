// Lets the inner process recognize itself. Every command loads this file, so it imports nothing.

/**
 * The environment variable that holds the PID of the outer process. Child processes inherit the variable, but not
 * Node's IPC channel.
 */
export const outerPidVariable = '_kabuki_outer'

export const isInnerProcess = (): boolean => process.env[outerPidVariable] !== undefined && process.send !== undefined

/** Returns the PID of the process that the user started. */
export const clusterPid = (): number => (isInnerProcess() ? Number(process.env[outerPidVariable]) : process.pid)
