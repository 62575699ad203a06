// Manages the StatefulSet and the PersistentVolumeClaims of a database.

package main

import (
	"errors"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// setFor returns the desired StatefulSet of a database. The database also owns the claims, so they are deleted with it.
func setFor(db *Database) *appsv1.StatefulSet {
	labels := map[string]string{"database": db.Name}
	owners := []metav1.OwnerReference{*metav1.NewControllerRef(db, schema.GroupVersionKind{Group: "example.com", Version: "v1", Kind: "Database"})}
	return &appsv1.StatefulSet{
		ObjectMeta: metav1.ObjectMeta{Name: db.Name, Namespace: db.Namespace, Labels: labels, OwnerReferences: owners},
		Spec: appsv1.StatefulSetSpec{
			Replicas: &db.Spec.Replicas,
			Selector: &metav1.LabelSelector{MatchLabels: labels},
			Template: corev1.PodTemplateSpec{
				ObjectMeta: metav1.ObjectMeta{Labels: labels},
				Spec:       corev1.PodSpec{Containers: []corev1.Container{{Name: "database", Image: "example.com/database:1"}}},
			},
			VolumeClaimTemplates: []corev1.PersistentVolumeClaim{{
				ObjectMeta: metav1.ObjectMeta{Name: "data", Labels: map[string]string{"uid": string(db.UID)}, OwnerReferences: owners},
				Spec: corev1.PersistentVolumeClaimSpec{
					AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce},
					Resources:   corev1.VolumeResourceRequirements{Requests: corev1.ResourceList{"storage": resource.MustParse(db.Spec.Storage)}},
				},
			}},
		},
	}
}

// cachedSet returns the StatefulSet from the cache, or nil if there is none. It fails while a set of that name awaits deletion.
func cachedSet(db *Database) (*appsv1.StatefulSet, error) {
	set, err := sets.StatefulSets(db.Namespace).Get(db.Name)
	if err != nil {
		return nil, ignoreMissing(err)
	}
	if set.DeletionTimestamp != nil || !metav1.IsControlledBy(set, db) {
		return nil, errors.New("waiting for the old set")
	}
	return set, nil
}

// ensureSet creates the StatefulSet, or restores the mutable fields that differ.
func ensureSet(db *Database, wanted *appsv1.StatefulSet) error {
	set, err := cachedSet(db)
	if err != nil {
		return err
	}
	if set == nil {
		_, err = client.AppsV1().StatefulSets(db.Namespace).Create(ctx, wanted, metav1.CreateOptions{})
		return err
	}
	next := set.DeepCopy()
	next.Labels, next.Spec.Replicas, next.Spec.Template = wanted.Labels, wanted.Spec.Replicas, wanted.Spec.Template
	if !equality.Semantic.DeepDerivative(next, set) {
		_, err = client.AppsV1().StatefulSets(db.Namespace).Update(ctx, next, metav1.UpdateOptions{})
	}
	return err
}

// deleteSet deletes this StatefulSet, but never another one that has the same name.
func deleteSet(set *appsv1.StatefulSet, policy metav1.DeletionPropagation) error {
	options := metav1.DeleteOptions{Preconditions: &metav1.Preconditions{UID: &set.UID}, PropagationPolicy: &policy}
	return ignoreMissing(client.AppsV1().StatefulSets(set.Namespace).Delete(ctx, set.Name, options))
}

// eachClaim lists claims from the API server, not from a cache. It skips claims that are being deleted.
func eachClaim(db *Database, selector string, visit func(*corev1.PersistentVolumeClaim) error) error {
	claims, err := client.CoreV1().PersistentVolumeClaims(db.Namespace).List(ctx, metav1.ListOptions{LabelSelector: selector})
	for at := 0; err == nil && at < len(claims.Items); at++ {
		if claims.Items[at].DeletionTimestamp == nil {
			err = visit(&claims.Items[at])
		}
	}
	return err
}

func deleteClaim(claim *corev1.PersistentVolumeClaim) error {
	options := metav1.NewPreconditionDeleteOptions(string(claim.UID))
	return ignoreMissing(client.CoreV1().PersistentVolumeClaims(claim.Namespace).Delete(ctx, claim.Name, *options))
}

// growClaims expands each claim that requests less storage than the database specifies.
func growClaims(db *Database) error {
	return eachClaim(db, "uid="+string(db.UID), func(claim *corev1.PersistentVolumeClaim) (err error) {
		if compareStorage(db, claim) > 0 {
			claim.Spec.Resources.Requests["storage"] = resource.MustParse(db.Spec.Storage)
			_, err = client.CoreV1().PersistentVolumeClaims(db.Namespace).Update(ctx, claim, metav1.UpdateOptions{})
		}
		return err
	})
}

// compareStorage returns a positive number if the database specifies more storage than the claim requests.
func compareStorage(db *Database, claim *corev1.PersistentVolumeClaim) int {
	wish := resource.MustParse(db.Spec.Storage)
	return wish.Cmp(*claim.Spec.Resources.Requests.Storage())
}

func ignoreMissing(err error) error {
	if apierrors.IsNotFound(err) {
		return nil
	}
	return err
}
