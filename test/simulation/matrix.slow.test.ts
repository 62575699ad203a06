// Replays the recorded columns of `npm run compare -- matrix` in the simulator. No cell may differ from upstream,
// unless `known-differences.txt` lists it. Sealed cells are not looked at.

import t from 'tap'
import { Probes } from '../compare/faults/experiment.js'
import { gateSeed } from '../compare/faults/is-gate.js'
import {
  type Cell,
  columnResultsOf,
  formatCellShare,
  judgeCeiling,
  judgeColumn
} from '../compare/faults/matrix/judge-column.js'
import { isKnownDifference } from '../compare/faults/matrix/known-differences.js'
import { isRecorded } from '../compare/faults/matrix/recording.js'
import { experimentOf } from '../compare/faults/matrix/run-column.js'
import { isSealed, sealedColumns } from '../compare/faults/matrix/sealed.js'
import { sheetColumns } from '../compare/faults/matrix/sheets.js'
import { SimulatedPlane } from '../compare/faults/planes/simulator.js'

const open = sheetColumns.filter(({ name }) => !sealedColumns.includes(name))
const results = new Map()
const judged: Cell[] = []

// The column without a fault comes first, because the others are compared with it.
for (const column of open.filter(isRecorded))
  t.test(`workloads behave as on upstream: ${column.id}`, async t => {
    const experiment = experimentOf(column)
    const run = await Probes.run(experiment, new SimulatedPlane(experiment, gateSeed))
    results.set(column.id, columnResultsOf(column.id, run))
    const openCells = judgeColumn(column, results, true).filter(cell => !isSealed(cell))
    judged.push(...openCells)
    const cells = openCells.filter(cell => !isKnownDifference(cell))
    t.strictSame(
      cells.flatMap(({ row, details }) => details.map(detail => `${row}: ${detail}`)),
      []
    )
  })

t.test('the share of matching cells is printed', async t => {
  const ceiling = open.flatMap(column => judgeCeiling(column, true)).filter(cell => !isSealed(cell))
  t.comment(formatCellShare(judged, ceiling, true))
})
