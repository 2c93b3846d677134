# The thorough scenarios behave as they were recorded on Kubernetes under every disturbance, on a server and on an agent.
#
# Tier: long
# Areas: pods, agents
# Tools: runtime
# Alone: yes
. "$ROOT/e2e/lib/twin.sh"
twin_use_runtime
for role in server agent; do twin $role --thorough --disturbances all --jobs 4; done
