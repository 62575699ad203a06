// This operator detects a resize only from the old StatefulSet, which it deletes before it expands the claims. If it crashes in between,
// the new set has the new size and the claims keep the old size. The fixed version expands the claims first.

package main

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

func init() {
	patterns["interrupted-resize"] = pattern{reconcile: func(db *Database) error {
		if mended {
			if err := growClaims(db); err != nil {
				return err
			}
		}
		set, _ := cachedSet(db)
		if set == nil || compareStorage(db, &set.Spec.VolumeClaimTemplates[0]) <= 0 {
			return ensureSet(db, setFor(db))
		}
		// Claim templates are immutable, so the StatefulSet is recreated. Its pods keep running.
		if err := deleteSet(set, metav1.DeletePropagationOrphan); err != nil || mended {
			return err
		}
		return growClaims(db)
	}}
}
