// Keeps worker threads from loading the modules that the process preloads with `--import` or `--require`.
//
// A worker inherits the options of its process. Each of twenty threads would then load a preloaded tracer or test
// runner, which takes several times as long as their own work.

import { programEnvironment } from '../platform/index.js'

const preloadOption = /^(-r|--require|--import|--loader|--experimental-loader)(=|$)/
/** Profiling options are passed on to workers, because each thread writes its own profile. */
const profilingOption = /^--(cpu|heap)-prof(-[a-z]+=.*)?$/

/** Returns the options for starting a worker without preloaded modules. */
export function withoutPreloads(): { readonly execArgv?: string[]; readonly env: NodeJS.ProcessEnv } {
  // A module's `fetch` must reach the cluster's Services, and not the host's proxy.
  const { NODE_OPTIONS: _, NODE_USE_ENV_PROXY: __, ...env } = programEnvironment(process.env)
  if (!process.execArgv.some(option => preloadOption.test(option))) return { env }
  // Other V8 and Node options apply to the whole process, and a worker rejects them in `execArgv`.
  return { execArgv: process.execArgv.filter(option => profilingOption.test(option)), env }
}
