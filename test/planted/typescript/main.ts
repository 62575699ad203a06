// The entry point of the TypeScript test operators. Run it as `node main.js PATTERN [--mended]`, where the flag selects
// the fixed version.

import { run } from './operator-framework.js'

const { pattern } = await import(`./patterns/${process.argv[2]}.js`)
setInterval(() => {}, 3_600_000) // Keep the process alive even without a connection, like an operator with a health endpoint.
await run(pattern)
