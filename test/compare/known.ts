// Lists the intentional differences from upstream, each with its reason. Any other difference fails the comparison.
//
// Saving a write or some code is not a valid reason. A difference that clients can observe must also be listed in
// docs/reference/fidelity.

import { knownOfFields } from './fields/known.js'

export interface Known {
  /** Matches the printed location, which has the form `SCENARIO: STEP`. If absent, the entry applies everywhere. */
  readonly at?: RegExp
  /** Matches the printed difference, which has the form `PATH: REAL | KABUKI`. */
  readonly is: RegExp
  readonly why: string
}

export const known: readonly Known[] = [
  ...knownOfFields,

  {
    is: /^body\.message: .*cannot unmarshal .*\.ephemeralContainers\.EphemeralContainerCommon\.(\S+ of type \w+)" \| .*\.ephemeralContainers\.\1"$/,
    why: "upstream's decoder names an embedded Go struct in the path of a value of the wrong type; kabuki names only the fields that users write"
  },
  {
    is: /^body\.\S+: null \| "0001-01-01T00:00:00Z"$/,
    why: "upstream reads Go's zero time as null; kabuki keeps it, as its releases did, since dropping it from a stored pod template would roll the workload"
  },

  // Values that are specific to each server.
  {
    is: /^\[default\/kubernetes\](\.spec\.ports\.0\.targetPort|: absent)|^body\.jwks_uri: "https:\/\/ADDRESS:/,
    why: 'each server names its own port; the real one runs without Endpoints here, which it refuses to make for a loopback address'
  },
  {
    at: /^new-server/,
    is: /^\[kube-system\/extension-apiserver-authentication\]/,
    why: 'kabuki always has an authority for clients and proxies, and publishes it; the real server is given none here'
  },
  {
    is: /^(ConfigMap\[kube-root-ca\.crt\].*|\[system-\w+-critical\]\.)description: /,
    why: "descriptions are kabuki's own sentences: no upstream prose is in this repository"
  },
  {
    is: /storageVersionHash: /,
    why: 'upstream stores these kinds in older versions, which kabuki does not have; the hash tells what is stored'
  },

  {
    at: /^discovery/,
    is: /^\[kabuki\.dev\]: absent \| /,
    why: 'actors and faults are a group of their own, which a test uses to break its cluster; it has no APIService and no definition'
  },

  // Features that kabuki lacks, as documented in docs/reference/fidelity.
  {
    at: /^new-server/,
    is: /^\[kube-system\/(apiserver-\w+|kube-apiserver-legacy-service-account-token-tracking)\]: .* \| absent$/,
    why: 'Leases that identify API servers, and the tracking of old tokens, serve API servers of different versions side by side, which kabuki refuses'
  },

  {
    at: /^openapi/,
    is: /\.(items|additionalProperties)\.default: (\{\} \| absent|absent \| (""|0)|false \| absent)$|\]\.x-kubernetes-unions: .* \| absent$/,
    why: "upstream's releases disagree about zero defaults of items, which cannot be left out anyway; no server or client acts on unions"
  },

  // In kabuki, pods have loopback addresses.
  {
    is: /^(answer: "422 |faults\[).*may not be in the loopback range/,
    why: 'pods and load balancers have loopback addresses here, so Endpoints and externalIPs may name them'
  },
  {
    is: /^(answer: "201" \| "422 |faults\[).*must not (have leading 0s|be an IPv4-mapped IPv6 address)/,
    why: 'programs read such an address in different ways, and a guard must read it as the socket does; upstream warns, and will refuse it'
  },

  {
    is: /whole numbers of built-in kinds end at 2\^53/,
    why: "JavaScript's numbers are exact up to there; a larger one is refused rather than rounded"
  },

  // kabuki uses one transaction where upstream makes several writes.
  {
    at: /^(limits|quota|services): /,
    is: /managedFields(\[kube-apiserver Update status\]: \{.*f:used|.*f:status\.f:used\.|: \{.*ipaddress\.kubernetes\.io)/,
    why: "a quota's usage and a Service's IPAddress are written in the object's own transaction, so no quota is ever exceeded; no manager makes them"
  },

  // Races that can go either way on both servers.
  {
    at: /^deployment-(rollout: the first new pod|stuck: stuck)$/,
    is: /conditions\[Progressing\]\.(reason: "(NewReplicaSetCreated|ReplicaSetUpdated)"|message: "(Created new replica set|.* is progressing))/,
    why: 'which of these two a Deployment says last depends on whether its controller sees its own status before that of the new ReplicaSet'
  },
  {
    at: /^service-endpoints: (?!without pods)/,
    is: /^Endpoint(s|Slice)\[.*endpoints\.kubernetes\.io\/last-change-trigger-time/,
    why: 'only the first write after a change of readiness has this annotation, and how many writes follow depends on batching'
  },
  {
    is: /^Event\[.*FailedScheduling: skip schedule deleting pod: .*: true \| absent$/,
    why: "upstream's scheduler records this Event if it dequeues a pod between the two writes of its deletion"
  },
  {
    at: /^(scheduling|statefulset-claims): /,
    is: /^Event\[.*FailedScheduling: .*(could not find v1\.PersistentVolumeClaim|persistentvolumeclaim "[\w-]+" not found)/,
    why: "a scheduler records this Event if it sees a pod before it sees the pod's claim"
  },
  {
    at: /^statefulset-claims: deleted/,
    is: /^Event\[.*FailedScheduling: .*persistentvolumeclaim "[\w-]+" is being deleted/,
    why: "the garbage collector deletes a pod and its claim concurrently, and a scheduler records this Event if it sees the claim's deletion first"
  },
  {
    at: /^statefulset-claims: /,
    is: /^Event\[.*FailedUpdate: .*could not update claim .*the object has been modified/,
    why: 'the StatefulSet controller records this Event if the volume controller has just updated a new claim'
  },

  // Unintended behaviour in upstream.
  {
    at: /^access: POST .*reviews$/,
    is: /^body\.metadata\.managedFields: .* \| absent$/,
    why: 'a review is not stored, so nobody can own its fields'
  },
  {
    is: /^body\.status\.reason: "RBAC: allowed by .* \| "RBAC: allowed by /,
    why: 'of several bindings that allow something, upstream names the first in the order of a Go map'
  },
  {
    at: /^drawn/,
    is: /^faults\[.*\]\.text: |^body\.message: .*error looking up service account .* \| .*error looking up service account /s,
    why: 'both report the same fault, but upstream prints its internal Go structs, escapes odd names as Go does, and lists several CEL syntax errors'
  },
  {
    at: /^drawn: ResourceClaim/,
    is: /^faults\[\S+\.(distinctAttribute: .* \| absent$|matchAttribute: Required value\]: absent)/,
    why: 'upstream 1.34 validates distinctAttribute although its gate is closed; kabuki drops it first'
  },
  {
    at: /^drawn/,
    is: /^faults\[[\w.]*spec\.resources\.claims\[\d.* \| absent$/,
    why: "both forbid claims in a pod's own resources; upstream also reports what is wrong inside them"
  },
  {
    at: /^drawn/,
    is: /^faults\[[\w.]*spec\.resources\.claims: Forbidden.* \| absent$|^answer: "(422 .*is invalid: [\w.]*claims: Forbidden: claims may not be set for Resources at pod-level|403 .*Pod Overhead set without corresponding RuntimeClass defined Overhead)" \| "201"$/,
    why: "upstream rejects even an empty `overhead`, or an empty list of a pod's own claims; kabuki's decoder has dropped it by then"
  },
  {
    at: /^drawn: StatefulSet$/,
    is: /^faults\[spec\.template\.spec\.volumes\[\d+\]\.(name|persistentVolumeClaim\.claimName): /,
    why: 'upstream numbers the volumes of claim templates in the order of a Go map, so the index of an invalid one changes with each request'
  },
  {
    at: /^(addresses|drawn: (Node|StorageClass))/,
    is: /^faults\[.*(must be (a valid IP|an IPv4) address\]: absent \| |podCIDRs: Internal error|allowedTopologies.*Duplicate value: "")/,
    why: 'both reject a malformed address, CIDR or topology for the same reason; one of them adds a second fault that follows from it'
  },
  {
    at: /^deletions/,
    is: /^body\.message: "couldn't get version.* \| "the object provided is unrecognized/,
    why: 'both reject a malformed body with 400 and the same cause; kabuki also says what the body should have been'
  },
  {
    is: /^order: /,
    why: "upstream reports some errors twice, and reports label errors in Go's map order, which changes with each request"
  },
  {
    at: /^drawn/,
    is: /^body\.metadata\.resourceVersion: "RESOURCEVERSION" \| absent/,
    why: "upstream's dry run echoes a non-numeric resource version; kabuki omits it, as for any new object"
  },
  {
    at: /^drawn: (Event|Job)$/,
    is: /^faults\[metadata\..*: absent \| /,
    why: "upstream validates an Event's metadata and a Job's inherited labels only if everything else is valid; kabuki reports all errors at once"
  },
  {
    is: /^answer: "400 .*deprecated\.deployment\.rollback\.to.* \| "422 /,
    why: 'upstream fails while converting this annotation to an internal field; kabuki has no internal types, and reports a validation error'
  },
  {
    is: /^body\.message: "you requested PartialObjectMetadata, /,
    why: 'upstream names its internal Go type; kabuki names the kind'
  },
  {
    is: /conditions\[NamespaceContentRemaining\]\.\w+: "(False|ContentRemoved|All content)/,
    why: 'while pods remain in a namespace that is deleted, upstream says that all content is removed; kabuki says what remains'
  },
  {
    is: /^answer: "500 (resourceVersion: Invalid value|couldn't get version\/kind|invalid resource name).* \| "40[03] /,
    why: "kabuki returns a 4xx status for a client error; upstream's 500 would make clients retry"
  },
  {
    at: /^deletions: DELETE configmaps\?limit=1&resourceVersion=0/,
    is: /^answer: "409 /,
    why: 'upstream reads the version of the list as a precondition of each object, too, which none can meet'
  },
  {
    is: /^body\.(message|details): ("4(06|15): |\{\} \| absent)/,
    why: "upstream's router refuses some media types before its API does, in other words; kabuki always uses those of the API"
  },
  {
    is: /^body: "404 page not found\\n" \| \{"kind":"Status"/,
    why: 'upstream responds to an unknown path with either text or a Status, depending on which of its three servers handles it; clients only read the code'
  },
  {
    is: /^faults\[spec[\w.]*: Forbidden: [\w.]+ is immutable after creation[^\n]*\n/,
    why: "a forbidden change is shown by the fields that a user writes, not as a diff of Go's internal structs"
  },
  {
    is: /(unbound immediate PersistentVolumeClaims|to create the persistentvolumeclaim "[\w-]+")\. (not found|no new claims|preemption: )/,
    why: 'upstream ends these messages with an internal error of its preemption, "not found"; kabuki says what preemption found'
  }
]
