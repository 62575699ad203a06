// The fixed version of raft.ts: a server also saves its vote, so that it cannot vote again in the same term after a
// restart.

import { defineSystem } from 'kabuki/actors'
import system, { machinesThatSave } from './raft.js'

export default defineSystem({ ...system, machines: machinesThatSave(['term', 'votedFor', 'log']) })
