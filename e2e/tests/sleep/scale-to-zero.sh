# An idle Deployment loses its pods, and 100 connections wake it. The other cases are in long/zero-*.sh.
#
# Tier: ci
# Areas: sleep
# Variants: agent, tsan
. "$ROOT/e2e/lib/zero.sh"
wait_for 60 node_started
k create deployment web --image=katena.local/nginx:1
k expose deployment web --name peers --port 80 --cluster-ip None
check_fails "metadata.annotations[katena.io/idle-after]: Invalid value" k annotate deployment web katena.io/idle-after=soon
check_fails "only a headless Service" k annotate deployment web katena.io/idle-after=2s
k expose deployment web --port 80
k annotate deployment web katena.io/idle-after=2s
spec() { k get deployment web -o 'jsonpath={.metadata.generation} {.spec.replicas}'; }
before=$(spec)

falls_asleep deployment/web
check_contains "$(k get deployment web)" Asleep
k rollout status deployment web --timeout 60s
check_equal "$(hundred "$(cluster_ip web)")" 100
falls_asleep deployment/web
check_equal "$(spec)" "$before"

k annotate deployment web katena.io/idle-after-
wait_equal 60 Running pods_of web .status.phase
check_no_output sleep_reason deployment/web
