// Hides the differences between Linux, macOS and Windows. No other code tests `process.platform`.

export { busyDetectionWarning, isProgramBusy } from './busy-processes.js'
export { cacheFolder, homeFolder, makeCacheFolder } from './cache-folder.js'
export { type DiskEntry, DiskNames, type FileNameRules, fileNameRulesOf, isAllowedFileName } from './file-names.js'
export { fileKeyOf, isOwnFile, unixModeOf } from './file-stats.js'
export { needsSync, skipSyncsIn, syncPath, syncPathBlocking } from './file-syncs.js'
export { canCreateSymlinks, createLink } from './links.js'
export { busyProcessTitle, isRunnable } from './linux-thread-states.js'
export { ephemeralPortFirst, listeningPortsOf } from './listening-ports.js'
export {
  type CloseLocalSocket,
  connectToLocalSocket,
  describeDeniedSocket,
  fitsSocketPath,
  hasUnixSockets,
  listenOnLocalSocket,
  removeLocalSocket,
  temporarySocketPath
} from './local-sockets.js'
export { detectOverload, hasSpareCores, watchForOverload } from './machine-load.js'
export { hasScreen, openBrowser } from './open-browser.js'
export { openFile } from './open-file.js'
export { hasLinuxKernel } from './operating-system.js'
export { wouldShadowListener } from './port-shadowing.js'
export {
  makePrivateTempFolder,
  needsAccessList,
  openPrivateOutput,
  restrictToOwner,
  writePrivateOutput
} from './private-files.js'
export {
  createProcessGuard,
  type ProcessExit,
  type ProcessGuard,
  type ProcessTree,
  type TreeOptions
} from './process-trees.js'
export { baseVariables, isWindowsSystemVariable, programEnvironment } from './program-environment.js'
export {
  type CommandLine,
  commandLineOf,
  findExecutable,
  isProgramPath,
  makeExecutableAdvice,
  programCandidates,
  shellCommandLine
} from './program-lookup.js'
export { replaceFile } from './replace-file.js'
export { hasSignals, stopSignals, survivesParent } from './signals.js'
export { ignoreEntries, ignoreFolder, ignoreStateFolder, makeStateFolder, stateFolderName } from './state-folders.js'
export { needsLinuxMessage, requireUnix } from './unsupported-features.js'
export { commandWithVariable, detectShell, quoteForShell, setVariableCommand } from './user-shell.js'
export { hasWildcardListener, listsWildcardListener } from './wildcard-listeners.js'
