# Pods behave as they were recorded on Kubernetes: ten scenarios and a disturbance, which SEED draws (e2e/twin/README.md).
#
# Tier: ci
# Areas: pods
. "$ROOT/e2e/lib/twin.sh"
export SEED=${SEED:-$SRANDOM}
disturbances=(none restart kill kill-kubelet kill-control containerd reboot)
twin server --host-runtime --share 10 --disturbances "${disturbances[SEED % ${#disturbances[@]}]}"
