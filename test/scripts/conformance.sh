#!/usr/bin/env bash
# Kubernetes' conformance tests on a server and an agent. They run alone: a node that is short of CPU time makes the chain
# fork, which may end watches with 410, and the tests of watches take that for a fault.
#
# Tier: long
# Areas: api, agents, controllers, network, pods, security, volumes
# Alone: yes
. "$(dirname "$0")/../../hack/lib/common.sh"

KATENA=$BUILD/katena exec "$ROOT/hack/conformance" --agent
