// The entry point of a worker thread that loads its actor catalog from a given module. The package's own threads use
// bundles instead.

import { workerData } from 'node:worker_threads'
import type { WorkerSetup } from '../../runtime/threads/index.js'
import { runClusterWorker } from './cluster-runtime.js'

runClusterWorker(import((workerData as WorkerSetup).catalogUrl))
