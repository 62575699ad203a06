// Pulls an image unless it is there, in a process or thread of its own, and prints its root. It holds the image if it is told to.

import { ImageStore } from '../../../lib/containers/image-store/node/index.js'
import { loopbackOnly } from './samples.js'

const [image = '', hold] = process.argv.slice(2)
const store = new ImageStore({ dial: loopbackOnly })
const { id } = store.status(image) ?? (await store.pull(image))
process.stdout.write((await store.use(id)).root)
if (hold !== undefined) setTimeout(() => undefined, 60_000)
