// elector KUBECONFIG NODE: stands in the election for the Lease default/leader with client-go's usual times. While it leads it
// prints records for e2e/workloads/check.py. As operators do, it exits when it loses the Lease.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	coordination "k8s.io/client-go/kubernetes/typed/coordination/v1"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/leaderelection"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
)

func uptime() string {
	text, err := os.ReadFile("/proc/uptime")
	if err != nil {
		log.Fatal(err)
	}
	return strings.Fields(string(text))[0]
}

func main() {
	config, err := clientcmd.BuildConfigFromFlags("", os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	node := os.Args[2]
	identity := node + "-" + uptime()
	lead := func(ctx context.Context) {
		for what := "start"; ctx.Err() == nil; what = "alive" {
			fmt.Println(uptime(), what, identity, "leader", identity, node)
			time.Sleep(200 * time.Millisecond)
		}
	}
	leaderelection.RunOrDie(context.Background(), leaderelection.LeaderElectionConfig{
		Lock: &resourcelock.LeaseLock{
			LeaseMeta:  meta.ObjectMeta{Namespace: "default", Name: "leader"},
			Client:     coordination.NewForConfigOrDie(config),
			LockConfig: resourcelock.ResourceLockConfig{Identity: identity},
		},
		LeaseDuration: 15 * time.Second,
		RenewDeadline: 10 * time.Second,
		RetryPeriod:   2 * time.Second,
		Callbacks:     leaderelection.LeaderCallbacks{OnStartedLeading: lead, OnStoppedLeading: func() { os.Exit(0) }},
	})
}
