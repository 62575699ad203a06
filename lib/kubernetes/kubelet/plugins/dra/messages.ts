// The messages with which a driver registers with the kubelet (pluginregistration/v1) and prepares devices (dra/v1).

import { Codec } from '../../../../runtime/protobuf/index.js'
import { type Messages, part, parts, text } from '../wire-fields.js'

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
export interface ClaimAnswers {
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

const messages: Messages = {
  Nothing: [],
  PluginInfo: [text(1, 'type'), text(2, 'name'), text(3, 'endpoint'), text(4, 'supportedVersions', 1)],
  RegistrationStatus: [[1, 'pluginRegistered', 'bool', 0], text(2, 'error')],
  Claim: [text(1, 'namespace'), text(2, 'uid'), text(3, 'name')],
  Claims: [parts(1, 'claims', 'Claim')],
  Device: [text(1, 'requestNames', 1), text(2, 'poolName'), text(3, 'deviceName'), text(4, 'cdiDeviceIds', 1)],
  Prepared: [parts(1, 'devices', 'Device'), text(2, 'error')],
  PreparedOf: [text(1, 'key'), part(2, 'value', 'Prepared')],
  PreparedClaims: [parts(1, 'claims', 'PreparedOf')],
  DeviceName: [text(1, 'poolName'), text(2, 'deviceName')],
  Health: [part(1, 'device', 'DeviceName'), [2, 'health', 'enum', 0], [4, 'timeoutSeconds', 'int64', 0], text(5, 'message')],
  HealthReport: [parts(1, 'devices', 'Health')],
  Unprepared: [text(1, 'error')],
  UnpreparedOf: [text(1, 'key'), part(2, 'value', 'Unprepared')],
  UnpreparedClaims: [parts(1, 'claims', 'UnpreparedOf')]
}

export const driverCodec = new Codec({ messages }, { isKey: () => false })

const registration = '/pluginregistration.Registration'
const packages = '/k8s.io.kubelet.pkg.apis.dra'
const plugin = `${packages}.v1.DRAPlugin`
/** The path, request message and response message of each method. */
export const driverMethods = {
  info: { path: `${registration}/GetInfo`, request: 'Nothing', answer: 'PluginInfo' },
  notify: { path: `${registration}/NotifyRegistrationStatus`, request: 'RegistrationStatus', answer: 'Nothing' },
  prepare: { path: `${plugin}/NodePrepareResources`, request: 'Claims', answer: 'PreparedClaims' },
  unprepare: { path: `${plugin}/NodeUnprepareResources`, request: 'Claims', answer: 'UnpreparedClaims' }
} as const

/** A driver must offer one of these services, which use the same messages. The first is preferred. */
export const driverServices: readonly string[] = ['v1.DRAPlugin', 'v1beta1.DRAPlugin']

/** Returns the method with its path adapted to the given service version. */
export const methodOf = <M extends { readonly path: string }>(method: M, service: string): M => ({
  ...method,
  path: method.path.replace(plugin, `${packages}.${service}`)
})
