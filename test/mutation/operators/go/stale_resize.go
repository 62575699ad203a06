// This operator recreates the StatefulSet whenever the storage sizes differ, not only when the desired size is larger. A stale copy of
// the database therefore makes it delete a correct set.

package main

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

func init() {
	patterns["stale-resize"] = pattern{reconcile: func(db *Database) error {
		if err := growClaims(db); err != nil {
			return err
		}
		if set, _ := cachedSet(db); set != nil {
			order := compareStorage(db, &set.Spec.VolumeClaimTemplates[0])
			if order > 0 || (order < 0 && !mended) {
				return deleteSet(set, metav1.DeletePropagationOrphan)
			}
		}
		return ensureSet(db, setFor(db))
	}}
}
