// The annotations with which a pod says what its simulated containers do (docs/reference/annotations.md).

/**
 * Lists the kinds of probes that fail, for all containers or for one, such as `readiness` or `startup,app/liveness`. It
 * takes effect at the next probe.
 */
export const failingProbesAnnotation = 'kabuki.dev/failing-probes'
export const runSecondsAnnotation = 'kabuki.dev/run-seconds'
export const exitCodeAnnotation = 'kabuki.dev/exit-code'
/** No container starts until this long after the pod was scheduled, such as `30s`. */
export const startDelayAnnotation = 'kabuki.dev/start-delay'
/** Lists the containers that never run, each with the reason that it shows, such as `app=ImagePullBackOff`. */
export const stuckContainersAnnotation = 'kabuki.dev/stuck-containers'
/** A stuck container with this reason starts, and exits at once. */
export const crashLoopReason = 'CrashLoopBackOff'
/** These set the usage of every container of the pod, such as `250m`, or of each one, such as `app=250m,proxy=10m`. */
export const cpuUsageAnnotation = 'kabuki.dev/cpu-usage'
export const memoryUsageAnnotation = 'kabuki.dev/memory-usage'
/** The CPU time that one call takes, such as `5ms` or `app=5ms,proxy=0.2ms`. It also applies to stand-ins. */
export const callCpuAnnotation = 'kabuki.dev/call-cpu'
