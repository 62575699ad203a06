// Launch: how a process with many threads is started. It can be told these things at the start only.
//
// - Memory. The C library (glibc) gives memory back when 128 KiB at the end of a thread's heap are free. Once a block of a megabyte was freed it keeps
//   twice as much, in each heap, for ever: 50 MB of a busy cluster. It does not where it was told how much.
// - V8's helpers, which compile and collect garbage. Node starts four on any machine. Where there are fewer processors than that they get in each other's
//   way: a get takes a quarter more of the processor. One less than there are processors is right.

import { availableParallelism } from 'node:os'

const trim = 'MALLOC_TRIM_THRESHOLD_'
const keptBytes = 128 << 10
/** On so many processors and more Node's own number of helpers is right. */
const processorsMany = 5
/** Node then counts the processors. */
const fewHelpers = '--v8-pool-size=0'

/** The environment for launching Node. The user's own variables take precedence. */
export const launchEnv = (env: NodeJS.ProcessEnv): NodeJS.ProcessEnv => ({ [trim]: String(keptBytes), ...env })

/** The options to pass to Node before the script name. */
export const launchOptions = (processors = availableParallelism()): string[] => (processors < processorsMany ? [fewHelpers] : [])

/** The same settings as a shell script, which then replaces itself with `node`, given as one shell word. */
export const launchText = (node: string): string => `export ${trim}="\${${trim}:-${keptBytes}}"
[ "$(getconf _NPROCESSORS_ONLN 2>/dev/null || echo ${processorsMany})" -ge ${processorsMany} ] || set -- ${fewHelpers} "$@"
exec ${node} "$@"`
