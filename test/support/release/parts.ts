// The parts of `npm run test:long`. Their files start in this order, so the longest come first. Those that run alone
// start last.
//
// A file runs in the first part that matches its path, without `unit/`. The last part matches everything, so no file
// can be left out.

interface Part {
  readonly name: string
  readonly files: RegExp
  /** Its files use no real time and set no timeouts, so they run at a low priority beside the others. */
  readonly isBackground?: true
  /** Its files judge calls by short timeouts, so only background parts run beside them. */
  readonly runsAlone?: true
}

export const parts: readonly Part[] = [
  { name: 'seeds', files: /^(tools\/sim-command|runtime\/sim|store\/raft)\//, isBackground: true },
  { name: 'mutation', files: /^mutation\//, isBackground: true },
  {
    name: 'simulations',
    files:
      /^(tools\/(chaos\/|study\/(?!page)|checkers\/|dashboard\/playground\/election|user-actors\/benchmark)|observability\/history\/|hosts\/simulator\/|faults\/(?!stacking)|kubernetes\/controllers|simulation\/(matrix|probes))/,
    isBackground: true
  },
  { name: 'systemd', files: /^platforms\/systemd/, isBackground: true },
  { name: 'install', files: /^(e2e\/package-install|containers\/image-store)/, isBackground: true },
  { name: 'pace', files: /^simulation\/pace/, isBackground: true },
  { name: 'fault-effects', files: /^e2e\/fault-effects/, runsAlone: true },
  { name: 'planted', files: /^e2e\/planted/ },
  { name: 'scenarios', files: /^e2e\/standard-scenarios/ },
  { name: 'windows', files: /^platforms\/windows/ },
  { name: 'macos', files: /^platforms\/macos/ },
  { name: 'databases', files: /^e2e\/database-examples/ },
  { name: 'advance', files: /^e2e\/advance-equals-waiting/ },
  { name: 'explore-command', files: /^e2e\/explore-command/ },
  { name: 'explore', files: /^(e2e|docs)\/explore/ },
  { name: 'fault-table', files: /^e2e\/fault-table/ },
  { name: 'chaos-guide', files: /^(docs\/chaos|e2e\/chaos-experiments)/, runsAlone: true },
  { name: 'chaos', files: /^e2e\/(chaos|fault-impact)/ },
  {
    name: 'faults',
    files: /^(faults\/|e2e\/(faults|api-faults|dns|pod-traffic|partition|link-fault-scope))/
  },
  {
    name: 'containers',
    files: /^(containers\/|e2e\/(containers|real-pod|allowed-ports|linux-namespaces|user-images|cluster-run))/
  },
  { name: 'machines', files: /^e2e\/(advertised|node-join|lab|upstream-components|ha-control-plane)/ },
  { name: 'real-nodes', files: /^e2e\/real-nodes/ },
  { name: 'store', files: /^(store\/|e2e\/(etcd|external-etcd|store|watch-failover))/ },
  { name: 'full-store', files: /^e2e\/full-store/ },
  { name: 'firefox', files: /^e2e\/firefox/ },
  { name: 'dashboard', files: /^(tools\/(dashboard\/|study\/page)|e2e\/dashboard|docs\/lessons)/ },
  { name: 'clients', files: /^e2e\/(examples|envtest)/ },
  { name: 'clock', files: /^e2e\/clock/ },
  { name: 'actors', files: /^(tools\/user-actors\/|docs\/actors)/ },
  { name: 'package', files: /^(docs\/|e2e\/package)/ },
  { name: 'other', files: /^/ }
]

export const partOf = (file: string): Part => parts.find(({ files }) => files.test(file.replace(/^unit\//, ''))) as Part
