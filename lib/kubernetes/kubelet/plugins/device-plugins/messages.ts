// The messages that kubelets and device plugins exchange (deviceplugin/v1beta1).

import { ProtobufCodec } from '../../../../runtime/protobuf/index.js'
import type { MapEntries } from '../csi/messages.js'
import {
  boolField,
  type MessageSchemas,
  messageField,
  repeatedMessageField,
  stringField
} from '../protobuf-field-shorthands.js'

export interface PluginOptions {
  readonly preStartRequired: boolean
  readonly getPreferredAllocationAvailable: boolean
}

export interface RegisterRequest {
  readonly version: string
  readonly endpoint: string // The name of the plugin's socket, in the same directory as the kubelet's socket.
  readonly resourceName: string
  readonly options?: PluginOptions
}

export interface DeviceList {
  readonly devices: readonly { readonly ID: string; readonly health: string }[]
}

/** The variables, mounts and CDI devices that give one container access to its devices. */
export interface ContainerAllocateResponse {
  readonly envs: MapEntries
  readonly mounts: readonly { readonly containerPath: string; readonly hostPath: string; readonly readOnly: boolean }[]
  readonly cdiDevices: readonly { readonly name: string }[]
}

const messages: MessageSchemas = {
  Empty: [],
  Options: [boolField(1, 'preStartRequired'), boolField(2, 'getPreferredAllocationAvailable')],
  Register: [
    stringField(1, 'version'),
    stringField(2, 'endpoint'),
    stringField(3, 'resourceName'),
    messageField(4, 'options', 'Options')
  ],
  Device: [stringField(1, 'ID'), stringField(2, 'health')],
  Devices: [repeatedMessageField(1, 'devices', 'Device')],
  Ids: [stringField(1, 'devicesIds', 1)],
  Allocate: [repeatedMessageField(1, 'containerRequests', 'Ids')],
  Entry: [stringField(1, 'key'), stringField(2, 'value')],
  Mount: [stringField(1, 'containerPath'), stringField(2, 'hostPath'), boolField(3, 'readOnly')],
  Cdi: [stringField(1, 'name')],
  Gifts: [
    repeatedMessageField(1, 'envs', 'Entry'),
    repeatedMessageField(2, 'mounts', 'Mount'),
    repeatedMessageField(5, 'cdiDevices', 'Cdi')
  ],
  Allocated: [repeatedMessageField(1, 'containerResponses', 'Gifts')],
  Choice: [
    stringField(1, 'availableDeviceIDs', 1),
    stringField(2, 'mustIncludeDeviceIDs', 1),
    [3, 'allocationSize', 'int32', 0]
  ],
  Choose: [repeatedMessageField(1, 'containerRequests', 'Choice')],
  Chosen: [stringField(1, 'deviceIDs', 1)],
  Choices: [repeatedMessageField(1, 'containerResponses', 'Chosen')]
}

export const deviceCodec = new ProtobufCodec({ messages }, { isKey: () => false })

export const registerPath = '/v1beta1.Registration/Register'
const method = (name: string, request: string, response: string) => ({
  path: `/v1beta1.DevicePlugin/${name}`,
  request,
  response
})
export const deviceMethods = {
  options: method('GetDevicePluginOptions', 'Empty', 'Options'),
  list: method('ListAndWatch', 'Empty', 'Devices'),
  prefer: method('GetPreferredAllocation', 'Choose', 'Choices'),
  allocate: method('Allocate', 'Allocate', 'Allocated'),
  preStart: method('PreStartContainer', 'Ids', 'Empty')
} as const
