// The messages that a kubelet exchanges with a CSI driver's node service (csi.v1.Node).
// https://github.com/container-storage-interface/spec/blob/master/spec.md

import { Codec, type WireField } from '../../../../runtime/protobuf/index.js'
import { type Messages, part, parts, text } from '../wire-fields.js'

/** Protobuf encodes a map as a list of entries. */
export type Entries = readonly { readonly key: string; readonly value: string }[]

export const entriesOf = (map: Readonly<Record<string, string>> = {}): Entries =>
  Object.entries(map).map(([key, value]) => ({ key, value }))

export interface NodeInfo {
  readonly nodeId: string
  readonly maxVolumesPerNode: number
  readonly accessibleTopology?: { readonly segments: Entries }
}

export interface NodeAbilities {
  readonly capabilities: readonly { readonly rpc?: { readonly type: number } }[]
}

export interface VolumeStats {
  readonly usage: readonly { readonly available: number; readonly total: number; readonly used: number; readonly unit: number }[]
}

/** The enum values with which a driver reports its node capabilities. */
export const abilities = { stage: 1, stats: 2, expand: 3, severalWriters: 5, mountGroup: 6 } as const

const size = (number: number, name: string): WireField => [number, name, 'int64', 0]

const messages: Messages = {
  Nothing: [],
  Entry: [text(1, 'key'), text(2, 'value')],
  Topology: [parts(1, 'segments', 'Entry')],
  Info: [text(1, 'nodeId'), size(2, 'maxVolumesPerNode'), part(3, 'accessibleTopology', 'Topology')],
  Rpc: [[1, 'type', 'enum', 0]],
  Ability: [part(1, 'rpc', 'Rpc')],
  Abilities: [parts(1, 'capabilities', 'Ability')],
  Mount: [text(1, 'fsType'), text(2, 'mountFlags', 1), text(3, 'volumeMountGroup')],
  Mode: [[1, 'mode', 'enum', 0]],
  Capability: [part(1, 'block', 'Nothing'), part(2, 'mount', 'Mount'), part(3, 'accessMode', 'Mode')],
  Stage: [
    text(1, 'volumeId'),
    parts(2, 'publishContext', 'Entry'),
    text(3, 'stagingTargetPath'),
    part(4, 'volumeCapability', 'Capability'),
    parts(5, 'secrets', 'Entry'),
    parts(6, 'volumeContext', 'Entry')
  ],
  Unstage: [text(1, 'volumeId'), text(2, 'stagingTargetPath')],
  Publish: [
    text(1, 'volumeId'),
    parts(2, 'publishContext', 'Entry'),
    text(3, 'stagingTargetPath'),
    text(4, 'targetPath'),
    part(5, 'volumeCapability', 'Capability'),
    [6, 'readonly', 'bool', 0],
    parts(7, 'secrets', 'Entry'),
    parts(8, 'volumeContext', 'Entry')
  ],
  Unpublish: [text(1, 'volumeId'), text(2, 'targetPath')],
  Measure: [text(1, 'volumeId'), text(2, 'volumePath'), text(3, 'stagingTargetPath')],
  Usage: [size(1, 'available'), size(2, 'total'), size(3, 'used'), [4, 'unit', 'enum', 0]],
  Stats: [parts(1, 'usage', 'Usage')],
  Range: [size(1, 'requiredBytes'), size(2, 'limitBytes')],
  Expand: [
    text(1, 'volumeId'),
    text(2, 'volumePath'),
    part(3, 'capacityRange', 'Range'),
    text(4, 'stagingTargetPath'),
    part(5, 'volumeCapability', 'Capability'),
    parts(6, 'secrets', 'Entry')
  ],
  Expanded: [size(1, 'capacityBytes')]
}

export const csiCodec = new Codec({ messages }, { isKey: () => false })

const method = (name: string, request: string, answer = 'Nothing') => ({ path: `/csi.v1.Node/Node${name}`, request, answer })
export const csiMethods = {
  info: method('GetInfo', 'Nothing', 'Info'),
  abilities: method('GetCapabilities', 'Nothing', 'Abilities'),
  stage: method('StageVolume', 'Stage'),
  unstage: method('UnstageVolume', 'Unstage'),
  publish: method('PublishVolume', 'Publish'),
  unpublish: method('UnpublishVolume', 'Unpublish'),
  stats: method('GetVolumeStats', 'Measure', 'Stats'),
  expand: method('ExpandVolume', 'Expand', 'Expanded')
} as const
