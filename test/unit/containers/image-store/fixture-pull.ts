// Runs in its own process or thread. It pulls an image unless it is cached, and prints its root folder. With a second
// argument, it stays alive and holds the image.

import { ImageStore } from '../../../../lib/containers/image-store/node/index.js'
import { loopbackOnly } from './samples.js'

const [image = '', hold] = process.argv.slice(2)
const store = new ImageStore({ dial: loopbackOnly })
const { id } = store.status(image) ?? (await store.pull(image))
process.stdout.write((await store.use(id)).root)
if (hold !== undefined) setTimeout(() => undefined, 60_000)
