// A layer of 600 MiB is pulled and unpacked in bounded memory. Half of it is random, and the other half expands a
// thousandfold.

import { execFile, spawnSync } from 'node:child_process'
import * as fs from 'node:fs'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import t from 'tap'
import { digestOf } from '../../../../lib/containers/registry/node/index.js'
import { skipUnlessLong } from '../../../support/long.js'
import { mockRegistry } from './mock-registry.js'
import { createTestStore, json, oci, skip } from './samples.js'

const run = promisify(execFile)
const fixture = fileURLToPath(new URL('fixture-pull.js', import.meta.url))
const reporter = 'data:text/javascript,process.on("exit",()=>console.error(process.resourceUsage().maxRSS))'
const peakMibMax = 300

// Image builders give zstd a window of 8 MiB.
for (const [tool, flags] of Object.entries({ gzip: '-1', zstd: '-1 --zstd=wlog=23' })) {
  const missing = () => spawnSync(tool, ['--version']).status !== 0 && `NO ${tool.toUpperCase()} ON THE PATH`
  t.test(tool, { skip: skipUnlessLong || skip || missing() }, async t => {
    const { home, env } = createTestStore(t)
    const make = `head -c 300M /dev/urandom >big; truncate -s 600M big; tar -c big | sha256sum; tar -c big | ${tool} ${flags} | tee layer | sha256sum; rm big`
    const [diffId, digest] = (await run('sh', ['-ec', make], { cwd: home })).stdout
      .match(/\w{64}/g)
      .map(hex => `sha256:${hex}`)
    const config = json({ rootfs: { diff_ids: [diffId] } })
    const manifest = json({
      schemaVersion: 2,
      config: { mediaType: `${oci}.config.v1+json`, digest: digestOf(config), size: config.length },
      layers: [{ mediaType: `${oci}.layer.v1.tar+${tool}`, digest, size: fs.statSync(`${home}/layer`).size }]
    })
    const blobs = new Map([config, manifest].map(bytes => [digestOf(bytes), bytes]))
    const image = { id: digestOf(config), digest: digestOf(manifest), layers: [digest], blobs }
    const { host } = await mockRegistry(
      t,
      { 1: image },
      ({ url }, response) => url.includes(digest) && fs.createReadStream(`${home}/layer`).pipe(response)
    )
    const { stdout: root, stderr } = await run(process.execPath, ['--import', reporter, fixture, `${host}/big:1`], {
      env
    })
    t.equal(fs.statSync(`${root}/big`).size, 600 << 20)
    const peakMib = Math.round(Number(stderr) / 1024)
    t.ok(peakMib > 0 && peakMib < peakMibMax, `the peak RSS of ${peakMib} MiB is within the limit`)
  })
}
