// Runs the commands of the manual in the imitation of macOS.

import t from 'tap'
import { runPages } from '../page-runner.js'
import { macos, unlessImitation } from './imitation.js'

/** Windows runs these. They mostly use the simulator, which needs neither loopback addresses nor `/proc`. */
const leftOut = ['measure-a-cluster.md', 'write-actors.md']

t.test('the manual works in the imitation of macOS', unlessImitation, t => runPages(t, macos, leftOut))
