// The messages with which a driver registers with the kubelet (pluginregistration/v1) and prepares devices (dra/v1).

import { ProtobufCodec } from '../../../../runtime/protobuf/index.js'
import { type MessageSchemas, messageField, repeatedMessageField, stringField } from '../protobuf-field-shorthands.js'

export interface PluginInfo {
  readonly type: string // One of `DRAPlugin`, `CSIPlugin` and `DevicePlugin`.
  readonly name: string
  readonly endpoint: string // The socket of the plugin's service. If empty, the registration socket is used.
  readonly supportedVersions: readonly string[]
}

export interface PreparedDevice {
  readonly requestNames: readonly string[] // If empty, the device applies to all requests.
  readonly poolName: string
  readonly deviceName: string
  readonly cdiDeviceIds: readonly string[]
}

export interface ClaimName {
  readonly namespace: string
  readonly uid: string
  readonly name: string
}

/** A protobuf map, encoded as a list of entries. If a claim is missing, the driver skipped it. */
export interface ClaimResponses {
  readonly claims: readonly {
    readonly key: string
    readonly value?: { readonly devices?: readonly PreparedDevice[]; readonly error: string }
  }[]
}

export interface HealthReport {
  readonly devices: readonly {
    readonly device?: { readonly poolName: string; readonly deviceName: string }
    readonly health: number
    readonly timeoutSeconds: number
    readonly message: string
  }[]
}

const messages: MessageSchemas = {
  Nothing: [],
  PluginInfo: [
    stringField(1, 'type'),
    stringField(2, 'name'),
    stringField(3, 'endpoint'),
    stringField(4, 'supportedVersions', 1)
  ],
  RegistrationStatus: [[1, 'pluginRegistered', 'bool', 0], stringField(2, 'error')],
  Claim: [stringField(1, 'namespace'), stringField(2, 'uid'), stringField(3, 'name')],
  Claims: [repeatedMessageField(1, 'claims', 'Claim')],
  Device: [
    stringField(1, 'requestNames', 1),
    stringField(2, 'poolName'),
    stringField(3, 'deviceName'),
    stringField(4, 'cdiDeviceIds', 1)
  ],
  Prepared: [repeatedMessageField(1, 'devices', 'Device'), stringField(2, 'error')],
  PreparedOf: [stringField(1, 'key'), messageField(2, 'value', 'Prepared')],
  PreparedClaims: [repeatedMessageField(1, 'claims', 'PreparedOf')],
  DeviceName: [stringField(1, 'poolName'), stringField(2, 'deviceName')],
  Health: [
    messageField(1, 'device', 'DeviceName'),
    [2, 'health', 'enum', 0],
    [4, 'timeoutSeconds', 'int64', 0],
    stringField(5, 'message')
  ],
  HealthReport: [repeatedMessageField(1, 'devices', 'Health')],
  Unprepared: [stringField(1, 'error')],
  UnpreparedOf: [stringField(1, 'key'), messageField(2, 'value', 'Unprepared')],
  UnpreparedClaims: [repeatedMessageField(1, 'claims', 'UnpreparedOf')]
}

export const driverCodec = new ProtobufCodec({ messages }, { isKey: () => false })

const registration = '/pluginregistration.Registration'
const packages = '/k8s.io.kubelet.pkg.apis.dra'
const plugin = `${packages}.v1.DRAPlugin`
/** The path, request message and response message of each method. */
export const driverMethods = {
  info: { path: `${registration}/GetInfo`, request: 'Nothing', response: 'PluginInfo' },
  notify: { path: `${registration}/NotifyRegistrationStatus`, request: 'RegistrationStatus', response: 'Nothing' },
  prepare: { path: `${plugin}/NodePrepareResources`, request: 'Claims', response: 'PreparedClaims' },
  unprepare: { path: `${plugin}/NodeUnprepareResources`, request: 'Claims', response: 'UnpreparedClaims' }
} as const

/** A driver must offer one of these services, which use the same messages. The first is preferred. */
export const driverServices: readonly string[] = ['v1.DRAPlugin', 'v1beta1.DRAPlugin']

/** Returns the method with its path adapted to the given service version. */
export const methodOf = <M extends { readonly path: string }>(method: M, service: string): M => ({
  ...method,
  path: method.path.replace(plugin, `${packages}.${service}`)
})
