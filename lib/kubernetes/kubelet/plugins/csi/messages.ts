// The messages that a kubelet exchanges with a CSI driver's node service (csi.v1.Node).
// https://github.com/container-storage-interface/spec/blob/master/spec.md

import { ProtobufCodec, type WireField } from '../../../../runtime/protobuf/index.js'
import { type MessageSchemas, messageField, repeatedMessageField, stringField } from '../protobuf-field-shorthands.js'

/** Protobuf encodes a map as a list of entries. */
export type MapEntries = readonly { readonly key: string; readonly value: string }[]

export const entriesOf = (map: Readonly<Record<string, string>> = {}): MapEntries =>
  Object.entries(map).map(([key, value]) => ({ key, value }))

export interface CsiNodeInfo {
  readonly nodeId: string
  readonly maxVolumesPerNode: number
  readonly accessibleTopology?: { readonly segments: MapEntries }
}

export interface CsiNodeCapabilities {
  readonly capabilities: readonly { readonly rpc?: { readonly type: number } }[]
}

export interface VolumeStats {
  readonly usage: readonly {
    readonly available: number
    readonly total: number
    readonly used: number
    readonly unit: number
  }[]
}

/** The enum values with which a driver reports its node capabilities. */
export const nodeCapabilities = { stage: 1, stats: 2, expand: 3, singleNodeMultiWriter: 5, mountGroup: 6 } as const

const int64Field = (number: number, name: string): WireField => [number, name, 'int64', 0]

const messages: MessageSchemas = {
  Nothing: [],
  Entry: [stringField(1, 'key'), stringField(2, 'value')],
  Topology: [repeatedMessageField(1, 'segments', 'Entry')],
  Info: [
    stringField(1, 'nodeId'),
    int64Field(2, 'maxVolumesPerNode'),
    messageField(3, 'accessibleTopology', 'Topology')
  ],
  Rpc: [[1, 'type', 'enum', 0]],
  Ability: [messageField(1, 'rpc', 'Rpc')],
  Abilities: [repeatedMessageField(1, 'capabilities', 'Ability')],
  Mount: [stringField(1, 'fsType'), stringField(2, 'mountFlags', 1), stringField(3, 'volumeMountGroup')],
  Mode: [[1, 'mode', 'enum', 0]],
  Capability: [
    messageField(1, 'block', 'Nothing'),
    messageField(2, 'mount', 'Mount'),
    messageField(3, 'accessMode', 'Mode')
  ],
  Stage: [
    stringField(1, 'volumeId'),
    repeatedMessageField(2, 'publishContext', 'Entry'),
    stringField(3, 'stagingTargetPath'),
    messageField(4, 'volumeCapability', 'Capability'),
    repeatedMessageField(5, 'secrets', 'Entry'),
    repeatedMessageField(6, 'volumeContext', 'Entry')
  ],
  Unstage: [stringField(1, 'volumeId'), stringField(2, 'stagingTargetPath')],
  Publish: [
    stringField(1, 'volumeId'),
    repeatedMessageField(2, 'publishContext', 'Entry'),
    stringField(3, 'stagingTargetPath'),
    stringField(4, 'targetPath'),
    messageField(5, 'volumeCapability', 'Capability'),
    [6, 'readonly', 'bool', 0],
    repeatedMessageField(7, 'secrets', 'Entry'),
    repeatedMessageField(8, 'volumeContext', 'Entry')
  ],
  Unpublish: [stringField(1, 'volumeId'), stringField(2, 'targetPath')],
  Measure: [stringField(1, 'volumeId'), stringField(2, 'volumePath'), stringField(3, 'stagingTargetPath')],
  Usage: [int64Field(1, 'available'), int64Field(2, 'total'), int64Field(3, 'used'), [4, 'unit', 'enum', 0]],
  Stats: [repeatedMessageField(1, 'usage', 'Usage')],
  Range: [int64Field(1, 'requiredBytes'), int64Field(2, 'limitBytes')],
  Expand: [
    stringField(1, 'volumeId'),
    stringField(2, 'volumePath'),
    messageField(3, 'capacityRange', 'Range'),
    stringField(4, 'stagingTargetPath'),
    messageField(5, 'volumeCapability', 'Capability'),
    repeatedMessageField(6, 'secrets', 'Entry')
  ],
  Expanded: [int64Field(1, 'capacityBytes')]
}

export const csiCodec = new ProtobufCodec({ messages }, { isKey: () => false })

const method = (name: string, request: string, response = 'Nothing') => ({
  path: `/csi.v1.Node/Node${name}`,
  request,
  response
})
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
