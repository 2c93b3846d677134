# Records Kubernetes' side again, into e2e/twin/recorded. SCENARIOS has patterns of names, by default all.
#
# Tier: manual
# Areas: pods
# Tools: runtime, kubelet
# Alone: yes
. "$ROOT/e2e/lib/twin.sh"
read -ra patterns <<<"${SCENARIOS:-*}"
twin_use_runtime
twin kubernetes "${patterns[@]}" --jobs 3
