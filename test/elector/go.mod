// A candidate in a leader election by client-go, for e2e/workloads.
module katena/elector

go 1.25.0

require (
	k8s.io/api v0.35.4
	k8s.io/apimachinery v0.35.4
	k8s.io/client-go v0.35.4
)
