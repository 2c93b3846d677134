// A Banner has a ConfigMap with its text, a finalizer, a condition and events.
package main

import (
	"context"
	"os"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	applycore "k8s.io/client-go/applyconfigurations/core/v1"
	applymeta "k8s.io/client-go/applyconfigurations/meta/v1"
	"k8s.io/client-go/tools/events"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
)

const finalizer = "operator.example.com/take-down"

type reconciler struct {
	client.Client
	events events.EventRecorder
	name   string
}

func (r *reconciler) Reconcile(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
	var banner Banner
	if err := r.Get(ctx, request.NamespacedName, &banner); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	if banner.DeletionTimestamp != nil {
		return ctrl.Result{}, r.takeDown(ctx, &banner)
	}
	if controllerutil.AddFinalizer(&banner, finalizer) {
		return ctrl.Result{}, r.Update(ctx, &banner)
	}
	return ctrl.Result{}, r.show(ctx, &banner)
}

func (r *reconciler) show(ctx context.Context, banner *Banner) error {
	owner := applymeta.OwnerReference().WithAPIVersion(v1.String()).WithKind("Banner").WithName(banner.Name).
		WithUID(banner.UID).WithController(true)
	child := applycore.ConfigMap(banner.Name, banner.Namespace).WithOwnerReferences(owner).
		WithData(map[string]string{"text": banner.Spec.Text})
	if err := r.Apply(ctx, child, client.FieldOwner("banners"), client.ForceOwnership); err != nil {
		return err
	}
	before := client.MergeFrom(banner.DeepCopy())
	banner.Status.Operator = r.name
	shown := metav1.Condition{Type: "Shown", Status: "True", Reason: "Applied", ObservedGeneration: banner.Generation}
	if meta.SetStatusCondition(&banner.Status.Conditions, shown) {
		r.events.Eventf(banner, nil, corev1.EventTypeNormal, "Shown", "Show", "it says %q", banner.Spec.Text)
	}
	return r.Status().Patch(ctx, banner, before)
}

// takeDown leaves a file, by which the test knows that the finalizer was waited for.
func (r *reconciler) takeDown(ctx context.Context, banner *Banner) error {
	if !controllerutil.RemoveFinalizer(banner, finalizer) {
		return nil
	}
	if err := os.WriteFile("down-"+banner.Name, nil, 0o644); err != nil {
		return err
	}
	return client.IgnoreNotFound(r.Update(ctx, banner))
}
