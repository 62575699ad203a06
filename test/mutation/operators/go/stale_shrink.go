// This operator trusts its cache when it scales the StatefulSet down and deletes the surplus claims. If the cache is stale, a member and
// its data are lost. The fixed version checks with the API server first.

package main

import (
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

func init() {
	patterns["stale-shrink"] = pattern{reconcile: func(db *Database) error {
		if mended {
			if err := confirm(db); err != nil {
				return err
			}
		}
		if err := ensureSet(db, setFor(db)); err != nil {
			return err
		}
		return eachClaim(db, "uid="+string(db.UID), func(claim *corev1.PersistentVolumeClaim) error {
			ordinal, err := strconv.Atoi(strings.TrimPrefix(claim.Name, "data-"+db.Name+"-"))
			if err != nil || ordinal < int(db.Spec.Replicas) {
				return err
			}
			return deleteClaim(claim)
		})
	}}
}
