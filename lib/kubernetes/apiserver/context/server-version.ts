// Builds the version information that the server reports.

import { type Gates, minorOf, versionOf } from '../../feature-gates/index.js'
export function serverVersion(gates: Gates) {
  const minor = minorOf(versionOf(gates))
  return {
    major: '1',
    minor: String(minor),
    emulationMajor: '1',
    emulationMinor: String(minor),
    minCompatibilityMajor: '1',
    minCompatibilityMinor: String(minor - 1),
    gitVersion: `v1.${minor}.0+kabuki`,
    gitCommit: '',
    gitTreeState: 'clean',
    buildDate: '1970-01-01T00:00:00Z',
    goVersion: 'none',
    compiler: 'none',
    platform: 'node'
  }
}
