// Hides the differences between Linux, macOS and Windows. No other code tests `process.platform`.

export { hasLinuxKernel } from './operating-system.js'
