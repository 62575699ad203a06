// Tests what fits in a faulty volume.

import t from 'tap'
import { pageBytes, VolumeSpace } from '../../../../lib/containers/faulty-volume/index.js'

t.test('a full volume takes overwrites, but no writes that need a new block', async t => {
  const space = new VolumeSpace(3 * pageBytes, { bytes: 2 * pageBytes, files: 1 })
  const dense = { size: 5000, allocatedBytes: 2 * pageBytes, isHole: () => true }
  t.equal(space.fittingBytes(dense, 5000, 1e6), 3 * pageBytes - 5000)
  space.isFilled = true
  t.equal(space.fittingBytes(dense, 0, 1e6), 2 * pageBytes)
  t.equal(space.fittingBytes({ size: 1e9, allocatedBytes: pageBytes, isHole: offset => offset > 0 }, 0, 1e6), pageBytes)
})
