// This operator's finalizer deletes the StatefulSet by name. If the cache is stale and the database was deleted and recreated, it deletes
// the set of the new database. The fixed version checks the owner of the set first.

package main

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

func init() {
	patterns["set-by-name"] = pattern{
		reconcile: func(db *Database) error { return ensureSet(db, setFor(db)) },
		finalize: func(db *Database) error {
			if !mended {
				return ignoreMissing(client.AppsV1().StatefulSets(db.Namespace).Delete(ctx, db.Name, metav1.DeleteOptions{}))
			}
			if set, _ := cachedSet(db); set != nil {
				return deleteSet(set, metav1.DeletePropagationBackground)
			}
			return nil
		},
	}
}
