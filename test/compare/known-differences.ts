// Lists the intentional differences from upstream, each with its reason. Any other difference fails the comparison.
//
// Saving a write or some code is not a valid reason. A difference that clients can observe must also be listed in
// docs/reference/fidelity.

import { knownFieldDifferences } from './fields/known-differences.js'

export interface KnownDifference {
  /** Matches the printed location, which has the form `SCENARIO: STEP`. If absent, the entry applies everywhere. */
  readonly location?: RegExp
  /** Matches the printed difference, which has the form `PATH: REAL | KABUKI`. */
  readonly pattern: RegExp
  readonly rationale: string
}

export const knownDifferences: readonly KnownDifference[] = [
  ...knownFieldDifferences,

  {
    pattern:
      /^body\.message: .*cannot unmarshal .*\.ephemeralContainers\.EphemeralContainerCommon\.(\S+ of type \w+)" \| .*\.ephemeralContainers\.\1"$/,
    rationale:
      "upstream's decoder names an embedded Go struct in the path of a value of the wrong type; kabuki names only the fields that users write"
  },
  {
    pattern: /^body\.\S+: null \| "0001-01-01T00:00:00Z"$/,
    rationale:
      "upstream reads Go's zero time as null; kabuki keeps it, as its releases did, since dropping it from a stored pod template would roll the workload"
  },

  // Values that are specific to each server.
  {
    pattern: /^\[default\/kubernetes\](\.spec\.ports\.0\.targetPort|: absent)|^body\.jwks_uri: "https:\/\/ADDRESS:/,
    rationale:
      'each server names its own port; the real one runs without Endpoints here, which it refuses to make for a loopback address'
  },
  {
    location: /^new-server/,
    pattern: /^\[kube-system\/extension-apiserver-authentication\]/,
    rationale:
      'kabuki always has an authority for clients and proxies, and publishes it; the real server is given none here'
  },
  {
    pattern: /^(ConfigMap\[kube-root-ca\.crt\].*|\[system-\w+-critical\]\.)description: /,
    rationale: "descriptions are kabuki's own sentences: no upstream prose is in this repository"
  },
  {
    pattern: /storageVersionHash: /,
    rationale:
      'upstream stores these kinds in older versions, which kabuki does not have; the hash tells what is stored'
  },

  {
    location: /^discovery/,
    pattern: /^\[kabuki\.dev\]: absent \| /,
    rationale:
      'actors and faults are a group of their own, which a test uses to break its cluster; it has no APIService and no definition'
  },

  // Features that kabuki lacks, as documented in docs/reference/fidelity.
  {
    location: /^new-server/,
    pattern: /^\[kube-system\/(apiserver-\w+|kube-apiserver-legacy-service-account-token-tracking)\]: .* \| absent$/,
    rationale:
      'Leases that identify API servers, and the tracking of old tokens, serve API servers of different versions side by side, which kabuki refuses'
  },

  {
    location: /^openapi/,
    pattern:
      /\.(items|additionalProperties)\.default: (\{\} \| absent|absent \| (""|0)|false \| absent)$|\]\.x-kubernetes-unions: .* \| absent$/,
    rationale:
      "upstream's releases disagree about zero defaults of items, which cannot be left out anyway; no server or client acts on unions"
  },

  // In kabuki, pods have loopback addresses.
  {
    pattern: /^(answer: "422 |faults\[).*may not be in the loopback range/,
    rationale: 'pods and load balancers have loopback addresses here, so Endpoints and externalIPs may name them'
  },
  {
    pattern: /^(answer: "201" \| "422 |faults\[).*must not (have leading 0s|be an IPv4-mapped IPv6 address)/,
    rationale:
      'programs read such an address in different ways, and a guard must read it as the socket does; upstream warns, and will refuse it'
  },

  {
    pattern: /whole numbers of built-in kinds end at 2\^53/,
    rationale: "JavaScript's numbers are exact up to there; a larger one is refused rather than rounded"
  },

  // kabuki uses one transaction where upstream makes several writes.
  {
    location: /^(limits|quota|services): /,
    pattern:
      /managedFields(\[kube-apiserver Update status\]: \{.*f:used|.*f:status\.f:used\.|: \{.*ipaddress\.kubernetes\.io)/,
    rationale:
      "a quota's usage and a Service's IPAddress are written in the object's own transaction, so no quota is ever exceeded; no manager makes them"
  },

  // Races that can go either way on both servers.
  {
    location: /^deployment-(rollout: the first new pod|stuck: stuck)$/,
    pattern:
      /conditions\[Progressing\]\.(reason: "(NewReplicaSetCreated|ReplicaSetUpdated)"|message: "(Created new replica set|.* is progressing))/,
    rationale:
      'which of these two a Deployment says last depends on whether its controller sees its own status before that of the new ReplicaSet'
  },
  {
    location: /^service-endpoints: (?!without pods)/,
    pattern: /^Endpoint(s|Slice)\[.*endpoints\.kubernetes\.io\/last-change-trigger-time/,
    rationale:
      'only the first write after a change of readiness has this annotation, and how many writes follow depends on batching'
  },
  {
    pattern: /^Event\[.*FailedScheduling: skip schedule deleting pod: .*: true \| absent$/,
    rationale: "upstream's scheduler records this Event if it dequeues a pod between the two writes of its deletion"
  },
  {
    location: /^(scheduling|statefulset-claims): /,
    pattern:
      /^Event\[.*FailedScheduling: .*(could not find v1\.PersistentVolumeClaim|persistentvolumeclaim "[\w-]+" not found)/,
    rationale: "a scheduler records this Event if it sees a pod before it sees the pod's claim"
  },
  {
    location: /^statefulset-claims: deleted/,
    pattern: /^Event\[.*FailedScheduling: .*persistentvolumeclaim "[\w-]+" is being deleted/,
    rationale:
      "the garbage collector deletes a pod and its claim concurrently, and a scheduler records this Event if it sees the claim's deletion first"
  },
  {
    location: /^statefulset-claims: /,
    pattern: /^Event\[.*FailedUpdate: .*could not update claim .*the object has been modified/,
    rationale: 'the StatefulSet controller records this Event if the volume controller has just updated a new claim'
  },

  // Unintended behaviour in upstream.
  {
    location: /^access: POST .*reviews$/,
    pattern: /^body\.metadata\.managedFields: .* \| absent$/,
    rationale: 'a review is not stored, so nobody can own its fields'
  },
  {
    pattern: /^body\.status\.reason: "RBAC: allowed by .* \| "RBAC: allowed by /,
    rationale: 'of several bindings that allow something, upstream names the first in the order of a Go map'
  },
  {
    location: /^drawn/,
    pattern:
      /^faults\[.*\]\.text: |^body\.message: .*error looking up service account .* \| .*error looking up service account /s,
    rationale:
      'both report the same fault, but upstream prints its internal Go structs, escapes odd names as Go does, and lists several CEL syntax errors'
  },
  {
    location: /^drawn: ResourceClaim/,
    pattern: /^faults\[\S+\.(distinctAttribute: .* \| absent$|matchAttribute: Required value\]: absent)/,
    rationale: 'upstream 1.34 validates distinctAttribute although its gate is closed; kabuki drops it first'
  },
  {
    location: /^drawn/,
    pattern: /^faults\[[\w.]*spec\.resources\.claims\[\d.* \| absent$/,
    rationale: "both forbid claims in a pod's own resources; upstream also reports what is wrong inside them"
  },
  {
    location: /^drawn/,
    pattern:
      /^faults\[[\w.]*spec\.resources\.claims: Forbidden.* \| absent$|^answer: "(422 .*is invalid: [\w.]*claims: Forbidden: claims may not be set for Resources at pod-level|403 .*Pod Overhead set without corresponding RuntimeClass defined Overhead)" \| "201"$/,
    rationale:
      "upstream rejects even an empty `overhead`, or an empty list of a pod's own claims; kabuki's decoder has dropped it by then"
  },
  {
    location: /^drawn: StatefulSet$/,
    pattern: /^faults\[spec\.template\.spec\.volumes\[\d+\]\.(name|persistentVolumeClaim\.claimName): /,
    rationale:
      'upstream numbers the volumes of claim templates in the order of a Go map, so the index of an invalid one changes with each request'
  },
  {
    location: /^(addresses|drawn: (Node|StorageClass))/,
    pattern:
      /^faults\[.*(must be (a valid IP|an IPv4) address\]: absent \| |podCIDRs: Internal error|allowedTopologies.*Duplicate value: "")/,
    rationale:
      'both reject a malformed address, CIDR or topology for the same reason; one of them adds a second fault that follows from it'
  },
  {
    location: /^deletions/,
    pattern: /^body\.message: "couldn't get version.* \| "the object provided is unrecognized/,
    rationale:
      'both reject a malformed body with 400 and the same cause; kabuki also says what the body should have been'
  },
  {
    pattern: /^order: /,
    rationale:
      "upstream reports some errors twice, and reports label errors in Go's map order, which changes with each request"
  },
  {
    location: /^drawn/,
    pattern: /^body\.metadata\.resourceVersion: "RESOURCEVERSION" \| absent/,
    rationale: "upstream's dry run echoes a non-numeric resource version; kabuki omits it, as for any new object"
  },
  {
    location: /^drawn: (Event|Job)$/,
    pattern: /^faults\[metadata\..*: absent \| /,
    rationale:
      "upstream validates an Event's metadata and a Job's inherited labels only if everything else is valid; kabuki reports all errors at once"
  },
  {
    pattern: /^answer: "400 .*deprecated\.deployment\.rollback\.to.* \| "422 /,
    rationale:
      'upstream fails while converting this annotation to an internal field; kabuki has no internal types, and reports a validation error'
  },
  {
    pattern: /^body\.message: "you requested PartialObjectMetadata, /,
    rationale: 'upstream names its internal Go type; kabuki names the kind'
  },
  {
    pattern:
      /^answer: "500 (resourceVersion: Invalid value|couldn't get version\/kind|invalid resource name).* \| "40[03] /,
    rationale: "kabuki returns a 4xx status for a client error; upstream's 500 would make clients retry"
  },
  {
    location: /^deletions: DELETE configmaps\?limit=1&resourceVersion=0/,
    pattern: /^answer: "409 /,
    rationale: 'upstream reads the version of the list as a precondition of each object, too, which none can meet'
  },
  {
    pattern: /^body\.(message|details): ("4(06|15): |\{\} \| absent)/,
    rationale:
      "upstream's router refuses some media types before its API does, in other words; kabuki always uses those of the API"
  },
  {
    pattern: /^body: "404 page not found\\n" \| \{"kind":"Status"/,
    rationale:
      'upstream responds to an unknown path with either text or a Status, depending on which of its three servers handles it; clients only read the code'
  },
  {
    pattern: /^faults\[spec[\w.]*: Forbidden: [\w.]+ is immutable after creation[^\n]*\n/,
    rationale: "a forbidden change is shown by the fields that a user writes, not as a diff of Go's internal structs"
  },
  {
    pattern:
      /(unbound immediate PersistentVolumeClaims|to create the persistentvolumeclaim "[\w-]+")\. (not found|no new claims|preemption: )/,
    rationale:
      'upstream ends these messages with an internal error of its preemption, "not found"; kabuki says what preemption found'
  }
]
