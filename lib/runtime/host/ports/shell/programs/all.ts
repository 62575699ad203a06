// All: every program of the simulated shell, by name. A new one is added only if scripts of charts, probes or hooks need it.

import { loopPrograms } from '../../loop-devices.js'
import { shells } from '../language/invocation.js'
import { Failure } from '../system/failures.js'
import type { Program } from '../system/process.js'
import { awk } from './awk.js'
import { copyingPrograms } from './copying.js'
import { curl } from './curl.js'
import { date } from './date.js'
import { diff } from './diff.js'
import { digestPrograms } from './digests.js'
import { dumpPrograms } from './dumps.js'
import { filePrograms } from './files.js'
import { filterPrograms } from './filters.js'
import { find } from './find.js'
import { grepPrograms } from './grep.js'
import { identityPrograms } from './identity.js'
import { interfacePrograms } from './ip.js'
import { launcherPrograms } from './launchers.js'
import { libraryPrograms } from './library.js'
import { listingPrograms } from './listing.js'
import { lookupPrograms } from './lookups.js'
import { modePrograms } from './modes.js'
import { mountPrograms } from './mounts.js'
import { nc } from './nc.js'
import { packagePrograms } from './packages.js'
import { printingPrograms } from './printing.js'
import { processPrograms } from './processes.js'
import { screenPrograms } from './screens.js'
import { sed } from './sed.js'
import { socketListPrograms } from './socket-list.js'
import { sort } from './sort.js'
import { streamingPrograms } from './streaming.js'
import { testPrograms } from './test.js'
import { wget } from './wget.js'

/** What takes the place of programs that cannot be had here. */
const instead: Readonly<Record<string, string>> = {
  ping: 'there is no ICMP here; nc -zv HOST PORT tries a port',
  traceroute: 'there is no ICMP here; nc -zv HOST PORT tries a port',
  systemctl: 'nothing here was started by systemd',
  journalctl: 'nothing here was started by systemd; kabuki status names the logs of each component',
  crictl: 'there is no CRI here; kubectl get pods -A -o wide tells what runs on a node',
  docker: 'there is no Docker here: kabuki plays its containers itself',
  nano: 'there is no nano here, but vi',
  sqlite3: 'there is no SQLite here'
}

export const programs: ReadonlyMap<string, Program> = new Map(
  Object.entries({
    ...{ ...shells, ...launcherPrograms, ...processPrograms, ...identityPrograms, ...packagePrograms, ...screenPrograms, date },
    ...{ ...filePrograms, ...copyingPrograms, ...listingPrograms, ...modePrograms, ...mountPrograms, ...loopPrograms, find },
    ...{ ...printingPrograms, ...streamingPrograms, ...filterPrograms, ...grepPrograms, ...testPrograms, sort, sed, awk },
    ...{ ...digestPrograms, ...dumpPrograms, ...libraryPrograms, diff },
    ...{ ...lookupPrograms, ...interfacePrograms, ...socketListPrograms, curl, wget, nc },
    ...Object.fromEntries(Object.entries(instead).map(([name, why]) => [name, () => Promise.reject(new Failure(why, 127))]))
  })
)
