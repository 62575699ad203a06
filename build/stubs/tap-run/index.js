// The `tap` command loads this module, which builds the checkout and passes the arguments to the test runner.
//
// tap's own runner cannot compile with TypeScript 7. It also loads coverage hooks into every Node process, which takes
// longer than most test files do.

import { spawnSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'

const checkout = fileURLToPath(new URL('../../../', import.meta.url))
const runner = fileURLToPath(new URL('../../../dist/test/support/runner/main.js', import.meta.url))

// On Windows, only a shell can run npm.
const build = spawnSync('npm run --silent build', { cwd: checkout, shell: true, stdio: 'inherit' })
if (build.status !== 0) process.exit(build.status ?? 1)
const tests = spawnSync(process.execPath, [runner, ...process.argv.slice(2)], { stdio: 'inherit' })
process.exit(tests.status ?? 1)
