// A manager of controller-runtime that knows nothing of katena. All of its replicas serve the webhooks, with tls.crt and
// tls.key of the working directory; the one that is elected reconciles.
package main

import (
	"flag"
	"log"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/klog/v2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	metrics "sigs.k8s.io/controller-runtime/pkg/metrics/server"
	"sigs.k8s.io/controller-runtime/pkg/webhook"
)

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	name := flag.String("name", "", "of this replica, for the status of Banners")
	namespace := flag.String("namespace", "", "of the Banners and the Lease")
	address := flag.String("address", "127.0.0.1", "of the webhooks")
	port := flag.Int("port", 9443, "of the webhooks")
	flag.Parse()
	ctrl.SetLogger(klog.Background())
	addKinds(scheme.Scheme)

	manager, err := ctrl.NewManager(ctrl.GetConfigOrDie(), ctrl.Options{
		Cache:                         cache.Options{DefaultNamespaces: map[string]cache.Config{*namespace: {}}},
		Metrics:                       metrics.Options{BindAddress: "0"},
		WebhookServer:                 webhook.NewServer(webhook.Options{Host: *address, Port: *port, CertDir: "."}),
		LeaderElection:                true,
		LeaderElectionID:              "banners",
		LeaderElectionNamespace:       *namespace,
		LeaderElectionReleaseOnCancel: true,
	})
	must(err)
	must(ctrl.NewWebhookManagedBy(manager, &Banner{}).WithDefaulter(judge{}).WithValidator(judge{}).Complete())
	must(ctrl.NewControllerManagedBy(manager).For(&Banner{}).Owns(&corev1.ConfigMap{}, builder.OnlyMetadata).
		Complete(&reconciler{manager.GetClient(), manager.GetEventRecorder("banners"), *name}))
	must(manager.Start(ctrl.SetupSignalHandler()))
}
