// Preloads: what a process was told to load before anything else, and what its threads need not load again.
//
// A worker inherits the options of its process. A tracer or a test runner that comes by `--import` would then be loaded by
// each of twenty threads, which takes several times as long as all that they run themselves.

const preload = /^(-r|--require|--import|--loader|--experimental-loader)(=|$)/
/** What each thread writes a file of its own for. */
const profile = /^--(cpu|heap)-prof(-[a-z]+=.*)?$/

/** How a worker is started without them. */
export function withoutPreloads(): { readonly execArgv?: string[]; readonly env: NodeJS.ProcessEnv } {
  const { NODE_OPTIONS: _, ...env } = process.env
  if (!process.execArgv.some(option => preload.test(option))) return { env }
  // The options of V8 and of Node itself count for the whole process: a worker refuses to be given them.
  return { execArgv: process.execArgv.filter(option => profile.test(option)), env }
}
