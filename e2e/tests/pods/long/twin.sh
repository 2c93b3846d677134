# Every scenario behaves as it was recorded on Kubernetes, undisturbed and under a disturbance that SEED draws.
#
# Tier: long
# Areas: pods
# Tools: runtime
# Alone: yes
. "$ROOT/e2e/lib/twin.sh"
twin_use_runtime
twin server --jobs 3
