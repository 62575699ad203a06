// An informer that detects a deletion only by relisting passes a tombstone instead of the object. This operator's handler does not expect
// a tombstone, and panics.

package main

import (
	"log"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/cache"
)

func init() {
	patterns["missed-deletion"] = pattern{
		reconcile: func(db *Database) error { return ensureSet(db, setFor(db)) },
		deleted: func(object any) {
			if tombstone, ok := object.(cache.DeletedFinalStateUnknown); ok && mended {
				object = tombstone.Obj
			}
			log.Printf("%s is gone", object.(metav1.Object).GetName())
		},
	}
}
