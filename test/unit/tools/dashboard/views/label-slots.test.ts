// Tests the room that labels on an axis get.

import t from 'tap'
import { slotWidthsOf } from '../../../../../lib/tools/dashboard/views/index.js'

t.test('a slot reaches halfway to the nearest other label, on both sides', async t => {
  t.strictSame(slotWidthsOf([]), [])
  t.strictSame(slotWidthsOf([0.875]), [1])
  t.strictSame(slotWidthsOf([0.125, 0.25, 0.75]), [0.125, 0.125, 0.5])
})
