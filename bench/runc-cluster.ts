// Starts a cluster with real containers and a registry of test images. It does not touch the user's image cache.

import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { findProgramFolder } from '../build/emulated-machines/index.js'
import { type Registry, startRegistry } from '../build/images/local-test-registry.js'
import { ClusterProcess, kabukiCommand } from './cluster-process.js'

export async function withRuncCluster<R>(
  options: readonly string[],
  use: (cluster: ClusterProcess, registry: Registry, env: NodeJS.ProcessEnv) => Promise<R>
): Promise<R> {
  const PATH = [process.env.PATH, findProgramFolder('runc', 'runc', 'usr/sbin')].join(path.delimiter)
  const registry = await startRegistry(['busybox', 'nginx'])
  const cache = fs.mkdtempSync(path.join(os.tmpdir(), 'kabuki-bench-cache-'))
  const env = { ...process.env, PATH, XDG_CACHE_HOME: cache }
  try {
    const cluster = await ClusterProcess.startWithCommand(kabukiCommand, ['--runtime', 'runc', ...options], env)
    return await use(cluster, registry, env).finally(() => cluster.stop())
  } finally {
    await registry.stop()
    fs.rmSync(cache, { recursive: true, force: true })
  }
}
