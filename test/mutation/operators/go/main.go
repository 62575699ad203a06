// The operators in Go, on client-go's informers: `planted PATTERN [--mended]`.
//
// This file holds the bug-free code that all patterns share: the caches, the work queue and the status updates.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"log"
	"os"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/dynamic/dynamicinformer"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	appslisters "k8s.io/client-go/listers/apps/v1"
	"k8s.io/client-go/tools/cache"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/util/workqueue"
)

type Database struct {
	metav1.ObjectMeta `json:"metadata"`
	Spec              struct {
		Replicas int32  `json:"replicas"`
		Storage  string `json:"storage"`
	} `json:"spec"`
	Status struct {
		Conditions []metav1.Condition `json:"conditions"`
	} `json:"status"`
}

type pattern struct {
	reconcile func(*Database) error
	// If set, a database gets a finalizer, which is removed once this has succeeded.
	finalize func(*Database) error
	// If set, the informer calls it when a database is gone.
	deleted func(any)
}

const finalizer = "example.com/clean-up"

var (
	patterns = map[string]pattern{}
	// Whether to run the fixed version of the pattern.
	mended    = slices.Contains(os.Args, "--mended")
	ctx       = context.Background()
	client    kubernetes.Interface
	databases dynamic.NamespaceableResourceInterface
	sets      appslisters.StatefulSetLister
	queue     = workqueue.NewTypedRateLimitingQueue(workqueue.DefaultTypedControllerRateLimiter[string]())
)

func main() {
	chosen, ok := patterns[os.Args[1]]
	if !ok {
		log.Fatalf("there is no pattern %q", os.Args[1])
	}
	config, err := clientcmd.BuildConfigFromFlags("", os.Getenv("KUBECONFIG"))
	if err != nil {
		log.Fatal(err)
	}
	config.QPS = -1
	resource := schema.GroupVersionResource{Group: "example.com", Version: "v1", Resource: "databases"}
	untyped := dynamic.NewForConfigOrDie(config)
	client, databases = kubernetes.NewForConfigOrDie(config), untyped.Resource(resource)

	owners := dynamicinformer.NewFilteredDynamicInformer(untyped, resource, "", 0, nil, nil).Informer()
	children := informers.NewSharedInformerFactory(client, 0).Apps().V1().StatefulSets()
	sets = children.Lister()
	owners.AddEventHandler(cache.ResourceEventHandlerFuncs{DeleteFunc: chosen.deleted})
	for _, informer := range []cache.SharedIndexInformer{owners, children.Informer()} {
		informer.AddEventHandler(cache.ResourceEventHandlerFuncs{AddFunc: enqueue, UpdateFunc: func(_, now any) { enqueue(now) }, DeleteFunc: enqueue})
		go informer.RunWithContext(ctx)
	}
	for !owners.HasSynced() || !children.Informer().HasSynced() {
		time.Sleep(5 * time.Millisecond)
	}

	for {
		key, _ := queue.Get()
		if err := attend(chosen, owners.GetStore(), key); err != nil {
			log.Printf("%s: %v", key, err)
			queue.AddRateLimited(key)
		} else {
			queue.Forget(key)
		}
		queue.Done(key)
	}
}

// A StatefulSet has the name of its database, so both have the same queue key.
func enqueue(object any) {
	if key, err := cache.DeletionHandlingMetaNamespaceKeyFunc(object); err == nil {
		queue.Add(key)
	}
}

func attend(chosen pattern, store cache.Store, key string) error {
	object, exists, err := store.GetByKey(key)
	if !exists {
		return err
	}
	db := &Database{}
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(object.(*unstructured.Unstructured).Object, db); err != nil {
		return err
	}
	at := slices.Index(db.Finalizers, finalizer)
	switch {
	case db.DeletionTimestamp != nil && at < 0:
		return nil
	case db.DeletionTimestamp != nil:
		if err := chosen.finalize(db); err != nil {
			return err
		}
		return patch(db, slices.Delete(db.Finalizers, at, at+1), nil)
	case chosen.finalize != nil && at < 0:
		return patch(db, append(db.Finalizers, finalizer), nil)
	}
	if err := chosen.reconcile(db); err != nil {
		return err
	}
	return reportReady(db)
}

func reportReady(db *Database) error {
	ready := metav1.Condition{Type: "Ready", Status: metav1.ConditionFalse, Reason: "Starting", ObservedGeneration: db.Generation}
	if set, _ := cachedSet(db); set != nil && set.Status.ReadyReplicas == db.Spec.Replicas {
		ready.Status, ready.Reason = metav1.ConditionTrue, "Running"
	}
	if !meta.SetStatusCondition(&db.Status.Conditions, ready) {
		return nil
	}
	return patch(db, db.Finalizers, db.Status, "status")
}

// patch fails with a conflict if the database has changed since it was read.
func patch(db *Database, finalizers []string, status any, subresources ...string) error {
	metadata := map[string]any{"resourceVersion": db.ResourceVersion, "finalizers": finalizers}
	body, err := json.Marshal(map[string]any{"metadata": metadata, "status": status})
	if err == nil {
		_, err = databases.Namespace(db.Namespace).Patch(ctx, db.Name, types.MergePatchType, body, metav1.PatchOptions{}, subresources...)
	}
	return err
}

// confirm fails if the cached database has a different uid or generation than the one on the API server.
func confirm(db *Database) error {
	now, err := databases.Namespace(db.Namespace).Get(ctx, db.Name, metav1.GetOptions{})
	if err == nil && (now.GetUID() != db.UID || now.GetGeneration() != db.Generation) {
		return errors.New("the cache is behind")
	}
	return err
}
