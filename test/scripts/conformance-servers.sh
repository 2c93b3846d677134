#!/usr/bin/env bash
# Kubernetes' conformance tests on two servers, with the runtime of the portable archive. It rewrites their section of
# docs/results/conformance.md.
#
# Tier: release
# Areas: api, consensus, controllers, network, pods, security, volumes
# Tools: runtime
# Alone: yes
. "$(dirname "$0")/../../hack/lib/common.sh"

KATENA=$BUILD/katena exec "$ROOT/hack/conformance"
