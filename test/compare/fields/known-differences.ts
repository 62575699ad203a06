// Lists the intentional differences that the field comparison finds. They are included in
// test/compare/known-differences.ts.

import type { KnownDifference } from '../known-differences.js'

export const knownFieldDifferences: readonly KnownDifference[] = [
  // Values that differ in Go although their JSON is the same.
  {
    location:
      /(: (absent|null|empty)|resourceFieldRef.*|downwardAPI.*) by (update|\S+-patch).*, a no-op in an atomic value$/,
    pattern: /^object\.metadata\.managedFields/,
    rationale:
      'inside an atomic value, upstream takes an empty list for a change of a missing one, and an unset quantity for a change of "0", and moves its ownership; kabuki compares what is stored'
  },
  {
    location: /(WebhookConfiguration\.webhooks.*|NetworkPolicy\.spec.*(?<!Selector)): (absent|null|empty) by /,
    pattern: /^object\.metadata\.generation: /,
    rationale:
      'upstream raises the generation of a webhook configuration or NetworkPolicy whenever it is sent an empty list, although it stores the same object'
  },
  {
    location:
      /(claims|limits|requests|managedFields|finalizers|ownerReferences|StorageClass\.parameters)(: empty|\.(0|a|memory): (absent|null)) by /,
    pattern:
      /^answer: "422 .*: Forbidden: (updates to parameters are forbidden\.|claims may not be set for Resources at pod-level|cannot be set( for an Ephemeral Container)?)" \| "20/,
    rationale:
      "upstream rejects even an empty list or map in a pod's own claims, an ephemeral container's resources, the metadata of a claim template, and in place of a StorageClass's missing parameters; kabuki's decoder has dropped it by then"
  },
  {
    location: /CustomResourceDefinition\.status\.conditions/,
    pattern: /^object\.status\.conditions: \[\] \| null$/,
    rationale:
      'upstream stores a CustomResourceDefinition as JSON, which keeps an empty list; its controllers fill this one at once'
  },
  {
    location: /PodDisruptionBudget\.status\.disruptedPods\.a: /,
    pattern:
      /^answer: "200" \| "4(22 the server rejected|09 Apply)|f:disruptedPods|disruptedPods(\.a)?: (null|\{"a":null\}) \| /,
    rationale:
      'upstream keeps a null in this map as the zero time; kabuki reads every null in a built-in kind as absent'
  },
  {
    location: /(Secret\.data|ConfigMap\.binaryData)\.a: null by /,
    pattern: /^object\.metadata\.managedFields|^answer: "409 Apply/,
    rationale: 'upstream takes null bytes for a change of empty ones, although it stores both alike'
  },

  // List items that lack their merge key.
  {
    location:
      /^drawn: (ServiceAccount|FlowSchema|PriorityLevelConfiguration)$|(ServiceAccount\.secrets|(FlowSchema|PriorityLevelConfiguration)\.status\.conditions|Widget\.\w+\.keyed)/,
    pattern:
      /^(body|object)\.metadata\.managedFields: absent \| |^answer: "500 failed to create (manager for existing fields|typed live object)/,
    rationale:
      'if an item of a list lacks its key, upstream drops all of managedFields and fails every later apply; kabuki tracks the other fields'
  },
  {
    location: /\.0\.\w+: \w+ by strategic-merge-patch/,
    pattern: /^object\.[\w.]+\.\d\.\w+: (""|"[ab]") \| (""|"[ab]")$/,
    rationale: 'upstream moves items that have the same empty key next to each other; kabuki keeps their order'
  },
  {
    location: / (Deployment|DaemonSet)\.status\.conditions\.0(\.\w+)?: \w+ by apply/,
    pattern:
      /^object\.(status\.conditions|metadata\.managedFields.*): absent \| (.*"f:conditions":)?\{"(\[\]|k:\{\\"type\\":\\"\\"\})":/,
    rationale:
      'when one of two managers stops applying a condition without a type, upstream removes it; kabuki keeps it for the other'
  },
  {
    location: / CronJob\.metadata\.finalizers/,
    pattern: /^answer: "422 .*name is neither a standard finalizer name nor is it fully qualified" \| "200"$/,
    rationale:
      'both let a write to the status of a CronJob store a finalizer without a domain; upstream then rejects updates, while kabuki checks only new finalizers, so that whatever is stored can be changed'
  },
  {
    location: / Job\.status\.conditions\.0\.type: /,
    pattern: /^answer: "200" \| "422 .*cannot disable the SuccessCriteriaMet/,
    rationale:
      'a strategic patch puts an item whose key is null in another place upstream, so the next step changes another condition'
  },

  // Unintended behaviour in upstream.
  {
    location: /Widget\.metadata\.\w+Timestamp: empty by /,
    pattern: /^answer: "20\d" \| "500 .*parsing time/,
    rationale:
      'an apply with an empty time fails for every kind here; upstream overlooks it in the metadata of a custom object'
  },
  {
    location: /\.metadata\.managedFields\.0/,
    pattern: / \| "400 metadata\.managedFields must be nil"$/,
    rationale: 'an apply may not have managedFields; upstream overlooks those that it cannot decode'
  },
  {
    location: /^fields: \S+ [\w/]+\.(apiVersion|kind): (absent|null|empty|other) by (json|merge)-patch/,
    pattern: /^answer: "(200|400|500).* \| "422 /,
    rationale:
      "a patch that removes or changes an object's type is always invalid here; upstream's response depends on which decoder it reaches"
  },
  {
    location: /\.metadata\.deletion\w+: \w+ by create$/,
    pattern: /^object\.metadata\.deletion\w+: .* \| absent$/,
    rationale:
      'an apply upstream can create an object that is already being deleted, and that nothing ever removes; a POST cannot on either server'
  },
  {
    location: /\/scale\./,
    pattern: /^object\.metadata\.managedFields: \[\{/,
    rationale:
      'a write of a scale that leaves the replicas alone gives their manager two entries upstream, one of which the next write loses'
  },
  {
    location: /Widget\/scale\..* by apply/,
    pattern: /^answer: "500 .*request to convert CR to an invalid group\/version: autoscaling\/v1" \| /,
    rationale:
      'upstream 1.34 fails with an internal error when the scale of a custom object is applied; here that works as for built-in kinds'
  },
  {
    location: /\.runtimeClassName: empty by /,
    pattern: /^answer: "500 resource name may not be empty" \| "422 /,
    rationale: "an empty name of a RuntimeClass is the client's mistake; upstream's 500 would make it try again"
  },
  {
    location: /\.distinctAttribute: /,
    pattern:
      /distinctAttribute: "\w*" \| absent$|^answer: "422 .*field is immutable" \| "200"|^answer: "201" \| "422 .*matchAttribute: Required value"$|^object\.metadata\.managedFields/,
    rationale:
      "upstream 1.34 means to drop this field while its gate is closed, but keeps it; kabuki's scheduler would ignore it, so it is dropped"
  },
  {
    location: /\.volumes\.0\.image|^(pods|drawn): /,
    pattern: /^(body|object)\.metadata\.managedFields.*f:volumes.*f:image/,
    rationale:
      'while its gate is closed an image volume is dropped on both servers, but here it first gets a pull policy, which its manager owns'
  },
  {
    location: /(APIService|CustomResourceDefinition|FlowSchema)\.metadata\.selfLink/,
    pattern: /^object\.metadata\.selfLink: /,
    rationale: 'these kinds are written by dry run, and upstream clears selfLink only when it stores an object'
  },
  {
    location: /Widget\/scale\..* by (update|\S+-patch)/,
    pattern: /^object\.metadata\.managedFields.*: absent \| /,
    rationale:
      "any write to a custom object's scale leaves its replicas without an owner upstream; here they are owned as those of built-in kinds"
  },
  {
    location: /Widget\.metadata\.managedFields/,
    pattern: /^object\.metadata\.managedFields: absent \| /,
    rationale:
      'an entry of another group makes upstream drop all managedFields of a custom object; kabuki drops that entry'
  },
  {
    location: /Widget\.metadata\.managedFields\.0.* by /,
    pattern: /^object\.metadata\.managedFields: \{"\[one (Update|Apply)\]".* \| absent$/,
    rationale:
      'since 1.37, an entry of another group makes upstream restore the stored managedFields of a custom object; kabuki drops that entry'
  },
  {
    location: / StatefulSet\.spec\.volumeClaimTemplates\.0\.status\.healthStatus/,
    pattern:
      /^object\.spec\.volumeClaimTemplates\.0\.status\.healthStatus: .* \| absent$|^answer: "422 .*spec\.volumeClaimTemplates: Invalid value.* \| "200"$/,
    rationale:
      "upstream 1.37 drops this field of a closed gate from claims, but not from a StatefulSet's templates; kabuki drops it from both"
  },
  {
    location: /\.deprecatedTopology/,
    pattern: /^object\.metadata\.generation: /,
    rationale: 'upstream counts a change of this field before it drops the field; the stored slice is the same'
  },

  {
    location: / ResourceSlice\.spec\..*, a no-op/,
    pattern: /^object\.metadata\.generation: \d+ \| \d+$/,
    rationale:
      'upstream raises the generation of a ResourceSlice before it drops the fields of a closed gate; the stored spec is the same'
  },

  // Differences in timing.
  {
    location: /CustomResourceDefinition\.spec\.(names|conversion)/,
    pattern: /acceptedNames|conditions\[Established\]/,
    rationale:
      "changed names and CA bundles are accepted in the same write; upstream's controller accepts them a moment later"
  },
  {
    location: / by apply/,
    pattern: /^object\.metadata\.managedFields\[[^\]]+\]\.time: /,
    rationale:
      'whether an apply that changes nothing gets a time depends on the order of the entries, and so on the second in which each was written'
  }
]
