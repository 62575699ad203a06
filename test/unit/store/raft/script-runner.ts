// Runs a Raft scenario that is written as text. The expected output is recorded, and then reviewed by people.
//
// A script consists of blocks separated by empty lines. Each block has:
// - optional comment lines that start with `#`
// - a command with its arguments
// - the line `----`
// - the command's output
//
// Messages are delivered only on command, and saves complete immediately. Each member has a fixed election jitter, and
// `a` has the smallest.

import {
  type ConfigChange,
  defaultLimits,
  isVoterOf,
  type Membership,
  type MembershipChange,
  type Message,
  type ProposedChange
} from '../../../../lib/store/raft/index.js'
import { RaftTestCluster } from './test-cluster.js'

/** Runs a script, and returns its text with the actual output filled in. */
export function runScript(script: string): string {
  const runner = new ScriptRunner()
  return `${script
    .split('\n\n')
    .map(block => runBlock(runner, block.trim()))
    .join('\n\n')}\n`
}

function runBlock(runner: ScriptRunner, block: string): string {
  const lines = block.split('\n')
  const at = lines.findIndex(line => line !== '' && !line.startsWith('#'))
  if (at < 0) return block
  const output = runner.run(lines[at] as string)
  return [...lines.slice(0, at + 1), '----', ...output].join('\n')
}

const formatMembership = ({ voters, outgoing, learnersNext, learners, removed, returning }: Membership): string =>
  [
    `voters ${voters.join(' ')}`,
    ...(outgoing === undefined ? [] : [`outgoing ${outgoing.join(' ')}`]),
    ...(learnersNext === undefined ? [] : [`learners next ${learnersNext.join(' ')}`]),
    ...(learners.length > 0 ? [`learners ${learners.join(' ')}`] : []),
    ...(returning === undefined ? [] : [`returning ${returning.join(' ')}`]),
    ...(removed.length > 0 ? [`removed ${removed.join(' ')}`] : [])
  ].join(', ')

function formatMessage(message: Message): string {
  const head = `${message.from}>${message.to} ${message.type} term ${message.term}`
  switch (message.type) {
    case 'append': {
      const { prevIndex, prevTerm, entries, commit } = message
      const texts = entries.map(({ kind, data }) =>
        kind === 'config' ? formatChange(data) : JSON.stringify(new TextDecoder().decode(data))
      )
      return `${head} after ${prevIndex}/${prevTerm} [${texts.join(' ')}] commit ${commit}`
    }
    case 'appendResponse':
      return message.rejected
        ? `${head} rejects ${message.index}, hint ${message.hintIndex}/${message.hintTerm}`
        : `${head} has ${message.index}`
    case 'heartbeat':
      return `${head} commit ${message.commit} round ${message.round}`
    case 'heartbeatResponse':
      return `${head} round ${message.round}`
    case 'preVote':
    case 'vote':
      return `${head} last ${message.lastIndex}/${message.lastTerm}${message.force === true ? ' forced' : ''}`
    case 'preVoteResponse':
    case 'voteResponse':
      return `${head} ${message.granted ? 'granted' : 'refused'}`
    case 'snapshot':
      return `${head} at ${message.snapshot.meta.index}: ${formatMembership(message.snapshot.meta.membership)}`
    case 'readIndexResponse':
      return `${head} index ${message.index}`
    default:
      return head
  }
}

function formatChange(data: Uint8Array): string {
  const change = JSON.parse(new TextDecoder().decode(data)) as ConfigChange
  const single = ({ kind, member }: MembershipChange): string => `${kind} ${member}`
  if (change.kind === 'joint') return `joint ${change.changes.map(single).join(', ')}`
  return change.kind === 'leave' ? change.kind : single(change)
}

/** The commands whose only output is the messages that members send as a result. */
const commandsWithoutOutput: Readonly<Record<string, (cluster: RaftTestCluster, args: readonly string[]) => void>> = {
  campaign: (cluster, [id = '']) => cluster.act(id, raft => raft.campaign()),
  down: (cluster, [id = '', peer = '']) => cluster.act(id, raft => raft.peerDown(peer)),
  tick: (cluster, [id = '', times = '1']) => cluster.tick(id, Number(times)),
  compact: (cluster, [id = '']) => cluster.compact(id),
  crash: (cluster, [id = '']) => cluster.crash(id),
  restart: (cluster, [id = '']) => cluster.restart(id),
  lose: (cluster, [id = '']) => cluster.loseDisk(id),
  rejoin: (cluster, [id = '', leader = '']) => cluster.rejoin(id, leader),
  isolate: (cluster, [id = '']) => cluster.isolate(id),
  cut: (cluster, [a = '', b = '']) => cluster.disconnect(a, b),
  heal: cluster => cluster.heal(),
  forget(cluster, [id = '', commit = '0']) {
    const { disk } = cluster.member(id)
    disk.hardState = { ...disk.hardState, commit: Number(commit) }
  }
}

class ScriptRunner {
  #cluster: RaftTestCluster | undefined
  readonly #seen = new Set<string>()

  get #activeCluster(): RaftTestCluster {
    if (this.#cluster === undefined) throw new Error('a script begins with `new`')
    return this.#cluster
  }

  run(line: string): string[] {
    const [command = '', ...args] = line.split(' ')
    const before = this.#cluster?.network.slice() ?? []
    const output = this.#execute(command, args)
    if (this.#cluster === undefined || ['settle', 'pass', 'deliver', 'status', 'network'].includes(command))
      return output
    return [...output, ...this.#activeCluster.network.filter(message => !before.includes(message)).map(formatMessage)]
  }

  #execute(command: string, args: readonly string[]): string[] {
    const silent = commandsWithoutOutput[command]
    if (silent !== undefined) {
      silent(this.#activeCluster, args)
      return []
    }
    const [first = '', second = '', third = ''] = args
    switch (command) {
      case 'new':
        return this.#createCluster(args)
      case 'propose':
        return [this.#activeCluster.propose(first, second) ? 'accepted' : 'refused']
      case 'change':
        return [this.#change(first, { kind: second as MembershipChange['kind'], member: third })]
      case 'joint': {
        const changes = args.slice(1).map(arg => arg.split(':') as [MembershipChange['kind'], string])
        return [this.#change(first, { kind: 'joint', changes: changes.map(([kind, member]) => ({ kind, member })) })]
      }
      case 'transfer':
        return [this.#transfer(first, second)]
      case 'read':
        return [this.#activeCluster.read(first, Number(second)) ? 'accepted' : 'refused', ...this.#newReadResults()]
      case 'drop':
        return this.#drop(args)
      case 'deliver':
        return this.#deliver(Number(first || 1))
      case 'settle':
        return this.#settle()
      case 'pass':
        this.#activeCluster.advanceTicks(Number(first))
        return [...this.#newReadResults(), ...this.#status()]
      case 'network':
        return this.#activeCluster.network.map(formatMessage)
      case 'status':
        return this.#status()
      default:
        throw new Error(`there is no command ${command}`)
    }
  }

  #createCluster(args: readonly string[]): string[] {
    const options = Object.fromEntries(args.map(arg => arg.split('='))) as Record<string, string>
    const { size, spares, ...limits } = options
    let incarnations = 0
    this.#cluster = new RaftTestCluster({
      size: Number(size ?? 3),
      spares: Number(spares ?? 0),
      limits: {
        ...defaultLimits,
        ...Object.fromEntries(Object.entries(limits).map(([key, value]) => [key, Number(value)]))
      },
      random: id => {
        let hasDrawn = false
        return () => {
          if (hasDrawn) return (id.charCodeAt(0) - 97) / 10
          hasDrawn = true
          return ++incarnations / 100
        }
      }
    })
    return []
  }

  #change(id: string, change: ProposedChange): string {
    let text = ''
    this.#activeCluster.act(id, raft => {
      const proposed = raft.proposeChange(change)
      text = proposed.accepted ? `entry ${proposed.index}` : `refused: ${proposed.reason}`
    })
    return text
  }

  #transfer(id: string, to: string): string {
    let text = ''
    this.#activeCluster.act(id, raft => {
      const moved = raft.transferLeadership(to)
      text = moved.accepted ? 'accepted' : `refused: ${moved.reason}`
    })
    return text
  }

  /** Drops the messages on the given link, written as `a>b`, or all messages if no link is given. */
  #drop([link]: readonly string[]): string[] {
    const { network } = this.#activeCluster
    const dropped = network.filter(({ from, to }) => link === undefined || link === `${from}>${to}`)
    network.splice(0, network.length, ...network.filter(message => !dropped.includes(message)))
    return dropped.map(formatMessage)
  }

  #deliver(count: number): string[] {
    const lines: string[] = []
    for (let i = 0; i < count && this.#activeCluster.network.length > 0; i++) {
      const [message] = this.#activeCluster.network
      const before = this.#activeCluster.network.slice(1)
      this.#activeCluster.deliver(0)
      lines.push(
        formatMessage(message as Message),
        ...this.#activeCluster.network.filter(sent => !before.includes(sent)).map(sent => `  ${formatMessage(sent)}`)
      )
    }
    return [...lines, ...this.#newReadResults()]
  }

  #settle(): string[] {
    this.#activeCluster.settle()
    return [...this.#newReadResults(), ...this.#status()]
  }

  #newReadResults(): string[] {
    const completed = [...this.#activeCluster.readResults].map(([context, index]) => `read ${context} sees ${index}`)
    const lost = [...this.#activeCluster.lostReads].map(context => `read ${context} is lost`)
    const fresh = [...completed, ...lost].filter(line => !this.#seen.has(line))
    for (const line of fresh) this.#seen.add(line)
    return fresh
  }

  /** Formats the status of each server, except for spare servers that have not been contacted yet. */
  #status(): string[] {
    return this.#activeCluster.members.flatMap(({ id, raft, hasLostDisk }) => {
      if (raft === null) return [`${id} ${hasLostDisk ? 'lost its past' : 'down'}`]
      const { role, term, vote, commit, lastIndex, membership } = raft.status()
      if (term === 0 && !isVoterOf(membership, id)) return []
      return [
        `${id} ${role} term ${term} vote ${vote ?? '-'} commit ${commit} last ${lastIndex}; ${formatMembership(membership)}`
      ]
    })
  }
}
