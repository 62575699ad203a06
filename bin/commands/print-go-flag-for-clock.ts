// `kabuki clock go-flag` prints the build flag with which a Go program follows a cluster's clock.

import { goClockFlag } from '../../lib/testing/index.js'
import { writeData } from '../output.js'

export const printGoFlag = (): void => writeData(`${goClockFlag()}\n`)
