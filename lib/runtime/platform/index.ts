// Hides the differences between Linux, macOS and Windows. No other code tests `process.platform`.

export { cacheFolder, homeFolder } from './cache-folder.js'
export { type DiskEntry, DiskNames, type FileNameRules, fileNameRulesOf, isAllowedFileName } from './file-names.js'
export { fileKeyOf, isOwnFile, unixModeOf } from './file-stats.js'
export { needsSync, skipSyncsIn, syncPath, syncPathBlocking } from './file-syncs.js'
export { hasLinuxKernel } from './operating-system.js'
