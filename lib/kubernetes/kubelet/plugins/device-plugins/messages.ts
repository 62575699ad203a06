// The messages that kubelets and device plugins exchange (deviceplugin/v1beta1).

import { Codec } from '../../../../runtime/protobuf/index.js'
import type { Entries } from '../csi/messages.js'
import { flag, type Messages, part, parts, text } from '../wire-fields.js'

export interface PluginOptions {
  readonly preStartRequired: boolean
  readonly getPreferredAllocationAvailable: boolean
}

export interface Registration {
  readonly version: string
  readonly endpoint: string // The name of the plugin's socket, in the same directory as the kubelet's socket.
  readonly resourceName: string
  readonly options?: PluginOptions
}

export interface DeviceList {
  readonly devices: readonly { readonly ID: string; readonly health: string }[]
}

/** The variables, mounts and CDI devices that give one container access to its devices. */
export interface DeviceGifts {
  readonly envs: Entries
  readonly mounts: readonly { readonly containerPath: string; readonly hostPath: string; readonly readOnly: boolean }[]
  readonly cdiDevices: readonly { readonly name: string }[]
}

const messages: Messages = {
  Empty: [],
  Options: [flag(1, 'preStartRequired'), flag(2, 'getPreferredAllocationAvailable')],
  Register: [text(1, 'version'), text(2, 'endpoint'), text(3, 'resourceName'), part(4, 'options', 'Options')],
  Device: [text(1, 'ID'), text(2, 'health')],
  Devices: [parts(1, 'devices', 'Device')],
  Ids: [text(1, 'devicesIds', 1)],
  Allocate: [parts(1, 'containerRequests', 'Ids')],
  Entry: [text(1, 'key'), text(2, 'value')],
  Mount: [text(1, 'containerPath'), text(2, 'hostPath'), flag(3, 'readOnly')],
  Cdi: [text(1, 'name')],
  Gifts: [parts(1, 'envs', 'Entry'), parts(2, 'mounts', 'Mount'), parts(5, 'cdiDevices', 'Cdi')],
  Allocated: [parts(1, 'containerResponses', 'Gifts')],
  Choice: [text(1, 'availableDeviceIDs', 1), text(2, 'mustIncludeDeviceIDs', 1), [3, 'allocationSize', 'int32', 0]],
  Choose: [parts(1, 'containerRequests', 'Choice')],
  Chosen: [text(1, 'deviceIDs', 1)],
  Choices: [parts(1, 'containerResponses', 'Chosen')]
}

export const deviceCodec = new Codec({ messages }, { isKey: () => false })

export const registerPath = '/v1beta1.Registration/Register'
const method = (name: string, request: string, answer: string) => ({ path: `/v1beta1.DevicePlugin/${name}`, request, answer })
export const deviceMethods = {
  options: method('GetDevicePluginOptions', 'Empty', 'Options'),
  list: method('ListAndWatch', 'Empty', 'Devices'),
  prefer: method('GetPreferredAllocation', 'Choose', 'Choices'),
  allocate: method('Allocate', 'Allocate', 'Allocated'),
  preStart: method('PreStartContainer', 'Ids', 'Empty')
} as const
