# COUNT (100) new scenarios, which SEED generates, are recorded on Kubernetes and then behave the same on katena.
#
# Tier: release
# Areas: pods
# Tools: runtime, kubelet
# Alone: yes
. "$ROOT/e2e/lib/twin.sh"
export SEED=${SEED:-$SRANDOM}
twin_use_runtime
for side in kubernetes server; do twin $side --generate "${COUNT:-100}" --recordings "$TEST_DIR/recorded" --jobs 3; done
