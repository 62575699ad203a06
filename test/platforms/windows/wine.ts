// Windows Node under Wine. The script `as-windows` says what it needs.

import { resolve } from 'node:path'
import { skipUnlessLong } from '../../support/long.js'
import { type EmulatedSystem, missingPrerequisite } from '../user-project.js'

export const windows: EmulatedSystem = {
  launcher: [resolve('test/platforms/windows/as-windows')],
  // Installing takes a minute under Wine, so later projects copy the first one's result.
  setup:
    'npm() { if [ -d ../installed ]; then cp -a ../installed node_modules; else command npm "$@" && cp -a node_modules ../installed; fi; }'
}

export const unlessWine = {
  skip: skipUnlessLong || missingPrerequisite(['wine', 'micromamba', 'cc', 'ip', 'pgrep']),
  timeout: 0
}
