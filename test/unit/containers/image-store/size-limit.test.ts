// Tests the image cache's size limit and its suggestions of similar names.

import { randomBytes } from 'node:crypto'
import * as fs from 'node:fs'
import t from 'tap'
import { cacheBytesMaxOf, similarNames } from '../../../../lib/containers/image-store/index.js'
import { mockRegistry } from './mock-registry.js'
import { chunksOf, createTestStore, imageOf, layoutOf, skip, tarOf } from './samples.js'

/** Builds an image that takes a little over 20 kB in the cache. */
const sample = () => imageOf([tarOf({ name: 'file', body: randomBytes(10_000) })])

t.test('KABUKI_IMAGE_CACHE_SIZE accepts sizes with units and rejects invalid values', async t => {
  const parse = (text: string): number => cacheBytesMaxOf({ KABUKI_IMAGE_CACHE_SIZE: text })
  t.strictSame(['', '5', '500M', '1.5Gi', '2GB', '1kib'].map(parse), [20 * 2 ** 30, 5, 5e8, 1.5 * 2 ** 30, 2e9, 1024])
  for (const text of ['0', '-1', 'big', '1X']) t.throws(() => parse(text), /expected a size/)
})

t.test(
  'the cache evicts the least recently used image, but keeps images in use and images from archives',
  { skip },
  async t => {
    const tags = { a: sample(), b: sample(), c: sample(), d: sample(), e: sample() }
    const { host } = await mockRegistry(t, tags)
    const { store, folder, filesIn } = createTestStore(t, { env: { KABUKI_IMAGE_CACHE_SIZE: '50k' } })
    const cachedTags = () =>
      store
        .list()
        .map(({ names }) => names[0]?.at(-1))
        .join('')
    const run = async (tag: string) => store.pins.add((await store.pull(`${host}/app:${tag}`)).id, tag)
    for (const tag of 'ab') await run(tag)
    for (const tag of 'ab') store.pins.removePod(tag)
    fs.utimesSync(`${folder}/images/${tags.a.id.replace(':', '-')}`, 1, 1)
    fs.utimesSync(`${folder}/images/${tags.b.id.replace(':', '-')}`, 2, 2)
    await store.use(tags.a.id).then(used => used.release())
    fs.writeFileSync(`${folder}/pins/dead.pod.${tags.b.id.replace(':', '-')}`, '')
    await run('c')
    t.strictSame([cachedTags(), filesIn('images').length, filesIn('blobs').length], ['ac', 2, 2])

    const running = await store.use(tags.a.id)
    await store.pull(`${host}/app:d`)
    await store.load(chunksOf(layoutOf(sample(), 'localhost/app:z')))
    t.equal(cachedTags(), 'acdz', 'images are kept while they are running (a), pinned by a pod (c) or just pulled (d)')
    running.release()
    await run('d')
    for (const tag of 'cd') store.pins.removePod(tag)
    await run('e')
    t.equal(cachedTags(), 'ez')
    t.strictSame(store.similar('docker.io/library/app:e'), ['localhost/app:z'], 'only loaded images are suggested')
  }
)

t.test("an evicted image's layers are removed even if the disk's clock is ahead", { skip }, async t => {
  const { host } = await mockRegistry(t, { a: sample(), b: sample() })
  const { store, filesIn } = createTestStore(t, { env: { KABUKI_IMAGE_CACHE_SIZE: '30k' } })
  const { now } = Date
  t.capture(Date, 'now', () => now() - 60_000)
  store.pins.add((await store.pull(`${host}/app:a`)).id, 'a')
  store.pins.removePod('a')
  await store.pull(`${host}/app:b`)
  t.strictSame([filesIn('images').length, filesIn('blobs').length], [1, 1])
})

t.test('similar image names are suggested, with the same tag first', async t => {
  const loaded = ['docker.io/library/app:2', 'localhost/app:1', 'localhost/other:1']
  t.strictSame(similarNames('docker.io/library/app:1', loaded), ['localhost/app:1', 'docker.io/library/app:2'])
  t.strictSame(similarNames('localhost/app:1', loaded), [])
})
