// This operator's finalizer finds claims by the name of their database. If the cache is stale and the database was deleted and recreated,
// it deletes the data of the new database. The fixed version finds claims by uid.

package main

func init() {
	patterns["claims-by-name"] = pattern{
		reconcile: func(db *Database) error {
			// If we created a StatefulSet for a deleted database, its claims would never be cleaned up.
			if err := confirm(db); err != nil {
				return err
			}
			set := setFor(db)
			set.Spec.VolumeClaimTemplates[0].OwnerReferences = nil
			return ensureSet(db, set)
		},
		finalize: func(db *Database) error {
			if mended {
				return eachClaim(db, "uid="+string(db.UID), deleteClaim)
			}
			return eachClaim(db, "database="+db.Name, deleteClaim)
		},
	}
}
