// The catalogue of all faults. The CLI, library, dashboard, experiment files and both hosts read it. To add a fault,
// add one file in kinds/ and one line here.

import type { FaultBase } from './fault.js'
import type { FaultKind, FaultTrait } from './fault-kind-definition.js'
import { api } from './kinds/api.js'
import { drift } from './kinds/clock-drift.js'
import { jump } from './kinds/clock-jump.js'
import { skew } from './kinds/clock-skew.js'
import { corruptDisk } from './kinds/corrupt-disk.js'
import { crash } from './kinds/crash-containers.js'
import { cut } from './kinds/cut.js'
import { duplicate } from './kinds/duplicate.js'
import { exhaust } from './kinds/exhaust-node-resource.js'
import { failDisk } from './kinds/fail-disk.js'
import { failProbe } from './kinds/fail-probe.js'
import { failPull } from './kinds/fail-pull.js'
import { fillDisk } from './kinds/fill-disk.js'
import { flood } from './kinds/flood.js'
import { heal } from './kinds/heal.js'
import { kill } from './kinds/kill.js'
import { lose } from './kinds/lose.js'
import { partition } from './kinds/partition.js'
import { pause } from './kinds/pause.js'
import { release } from './kinds/release-held-requests.js'
import { reorder } from './kinds/reorder.js'
import { resume } from './kinds/resume.js'
import { shutdown } from './kinds/shutdown.js'
import { slow } from './kinds/slow.js'
import { slowDisk } from './kinds/slow-disk.js'
import { stop } from './kinds/stop.js'
import { terminate } from './kinds/terminate-cloud-instance.js'

// biome-ignore format: one line each, so that the lines of several branches merge by themselves
const kinds = [
  kill,
  stop,
  pause,
  partition,
  cut,
  slow,
  lose,
  duplicate,
  reorder,
  skew,
  drift,
  jump,
  exhaust,
  shutdown,
  terminate,
  slowDisk,
  fillDisk,
  failDisk,
  corruptDisk,
  crash,
  failProbe,
  failPull,
  api,
  flood,
  release,
  resume,
  heal
] as const

type Kind = (typeof kinds)[number]
type OptionsIn<K> = K extends FaultKind<string, infer Options> ? Options : never
type UnionToIntersection<Union> = (Union extends unknown ? (member: Union) => void : never) extends (
  all: infer All
) => void
  ? All
  : never

export type FaultName = Kind['name']

/** The options that the named fault accepts. */
export type OptionsOf<Name extends FaultName> = Partial<OptionsIn<Extract<Kind, { readonly name: Name }>>>

/** A fault as plain JSON. Only the options of its `action` are allowed. */
export type Fault = Omit<FaultBase, 'action'> & { readonly action: FaultName } & Partial<
    UnionToIntersection<OptionsIn<Kind>>
  >

export const catalogue = kinds as readonly FaultKind<FaultName>[]

export const findFaultKind = (name: unknown): FaultKind<FaultName> | undefined =>
  catalogue.find(kind => kind.name === name)

export const faultKindOf = ({ action }: Pick<Fault, 'action'>): FaultKind<FaultName> =>
  findFaultKind(action) as FaultKind<FaultName>

export const hasTrait = ({ action }: { readonly action: string }, trait: FaultTrait): boolean =>
  findFaultKind(action)?.traits?.includes(trait) === true
