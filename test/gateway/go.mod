// The conformance suite of the Gateway API, for e2e/tests/ingress/long/gateway-conformance.sh. The package has the definitions
// of the same version.
module katena/gateway

go 1.27.0

require (
	sigs.k8s.io/gateway-api v1.7.0
	sigs.k8s.io/gateway-api/conformance v1.7.0
)
