// Windows Node under Wine. The script `as-windows` says what it needs.

import { resolve } from 'node:path'
import { skipUnlessLong } from '../../long.js'
import { type EmulatedSystem, missingPrerequisite } from '../user-project.js'

export const windows: EmulatedSystem = { launcher: [resolve('test/platforms/windows/as-windows')] }

export const unlessWine = { skip: skipUnlessLong || missingPrerequisite(['wine', 'micromamba', 'ip', 'pgrep']), timeout: 0 }
