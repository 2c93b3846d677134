// An operator made with controller-runtime, for e2e/tests/api/long/manager.sh.
module katena/operator

go 1.25.0

require (
	k8s.io/api v0.35.4
	k8s.io/apimachinery v0.35.4
	k8s.io/client-go v0.35.4
	k8s.io/klog/v2 v2.130.1
	sigs.k8s.io/controller-runtime v0.23.1
)

// With the version that the conformance tests have, Go's cache has most of what is to be compiled.
exclude sigs.k8s.io/structured-merge-diff/v6 v6.3.2-0.20260122202528-d9cc6641c482
