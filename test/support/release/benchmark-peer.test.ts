import t from 'tap'
import { commandOfCheckout, kabukiCommand } from '../../../bench/cluster-process.js'

t.test('a benchmark starts another checkout in the same way as this one', async t => {
  t.equal(commandOfCheckout('.'), kabukiCommand)
})
