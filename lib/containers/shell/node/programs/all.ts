// All: every program of the simulated shell, by name. A new one is added only if scripts of charts, probes or hooks need it.

import { shells } from '../language/invocation.js'
import { Failure } from '../system/failures.js'
import type { Program } from '../system/process.js'
import { awk } from './awk/awk.js'
import { date } from './date.js'
import { copyingPrograms } from './files/copies.js'
import { filePrograms } from './files/files.js'
import { find } from './files/find.js'
import { listingPrograms } from './files/listings.js'
import { loopPrograms } from './files/loop-devices.js'
import { modePrograms } from './files/modes.js'
import { mountPrograms } from './files/mounts.js'
import { identityPrograms } from './identity.js'
import { launcherPrograms } from './launchers.js'
import { libraryPrograms } from './library.js'
import { curl } from './network/curl.js'
import { interfacePrograms } from './network/ip.js'
import { lookupPrograms } from './network/lookups.js'
import { nc } from './network/nc.js'
import { socketListPrograms } from './network/socket-list.js'
import { wget } from './network/wget.js'
import { packagePrograms } from './packages.js'
import { processPrograms } from './processes.js'
import { screenPrograms } from './screens.js'
import { testPrograms } from './test.js'
import { diff } from './text/diff.js'
import { digestPrograms } from './text/digests.js'
import { dumpPrograms } from './text/dumps.js'
import { filterPrograms } from './text/filters.js'
import { grepPrograms } from './text/grep.js'
import { streamingPrograms } from './text/pipes.js'
import { printingPrograms } from './text/printers.js'
import { sed } from './text/sed.js'
import { sort } from './text/sort.js'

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
