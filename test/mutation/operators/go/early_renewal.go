// This operator should restart the pods with a new certificate every 60 days. The period has the wrong unit, so they restart every hour.

package main

import (
	"strconv"
	"time"
)

func init() {
	patterns["early-renewal"] = pattern{reconcile: func(db *Database) error {
		period := 60 * time.Minute
		if mended {
			period = 60 * 24 * time.Hour
		}
		age := time.Since(db.CreationTimestamp.Time)
		queue.AddAfter(db.Namespace+"/"+db.Name, period-age%period)
		set := setFor(db)
		set.Spec.Template.Annotations = map[string]string{"certificate": strconv.Itoa(int(age / period))}
		return ensureSet(db, set)
	}}
}
