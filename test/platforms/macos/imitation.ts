// An imitation of macOS on Linux. The script `as-macos` says what it covers.

import { resolve } from 'node:path'
import { skipUnlessLong } from '../../support/long.js'
import { type EmulatedSystem, missingPrerequisite } from '../user-project.js'

export const macos: EmulatedSystem = { launcher: [resolve('test/platforms/macos/as-macos')] }

export const unlessImitation = {
  skip: skipUnlessLong || missingPrerequisite(['ip', 'nft', 'setpriv', 'sysctl', 'ps', 'lsof', 'curl']),
  timeout: 0
}
