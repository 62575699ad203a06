// Tests the generator of the random sequences that other tests play.

import t from 'tap'
import { drawMoves, playMoves } from './random-actions.js'

t.test('a sequence depends only on its seed, and keeps its limits', async t => {
  const options = { actions: 200, pauseMsMax: 5_000 }
  const moves = drawMoves(1, options)
  t.strictSame(drawMoves(1, options), moves)
  t.strictNotSame(drawMoves(2, options), moves)
  const world = { nowUs: 0, actions: 0, run: us => (world.nowUs = us), perform: () => world.actions++ }
  playMoves(world, moves)
  t.equal(world.actions, 201)
  t.ok(world.nowUs <= 202 * 5_000_000)
})
