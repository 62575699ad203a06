// Tests where the cache goes when the home directory cannot be used.

import * as fs from 'node:fs'
import * as path from 'node:path'
import t from 'tap'
import { cacheFolder } from '../../../../lib/runtime/platform/index.js'
import { skipUnlessFileModes } from '../../../support/prerequisites.js'
import { testdir } from '../../../support/testdir.js'

t.test(
  'the cache is in the home directory, or else in a private temporary one',
  { skip: skipUnlessFileModes },
  async t => {
    const root = testdir(t, { home: {}, blocked: { '.cache': 'a file' }, tmp: {} })
    const { env } = process
    const previous = env.TMPDIR
    t.teardown(() => void (previous === undefined ? delete env.TMPDIR : Object.assign(env, { TMPDIR: previous })))
    env.TMPDIR = `${root}/tmp`
    t.equal(cacheFolder({ HOME: `${root}/home`, XDG_CACHE_HOME: 'relative' }), `${root}/home/.cache/kabuki`)
    t.equal(cacheFolder({ HOME: `${root}/home`, XDG_CACHE_HOME: `${root}/chosen` }), `${root}/chosen/kabuki`)
    const fallback = cacheFolder({ HOME: `${root}/missing` })
    t.strictSame([path.dirname(fallback), fs.statSync(fallback).mode & 0o777], [env.TMPDIR, 0o700])
    t.equal(cacheFolder({ HOME: `${root}/blocked` }), fallback)
    fs.chmodSync(fallback, 0o777)
    t.throws(() => cacheFolder({ HOME: `${root}/missing` }), /is not private: set XDG_CACHE_HOME/)
  }
)
