# A few steps of volume_model.sh on one server, with a class that the seed draws.
#
# Tier: ci
# Areas: volumes, backup
. "$ROOT/e2e/lib/volume_model.sh"
MODEL_CLASSES=(local-path kept-often kept-images limited)
class='' mode=''
model_begin 1
draw class "${MODEL_CLASSES[@]}"
draw mode ReadWriteOnce ReadWriteOncePod
model_run "$class" "$mode" "${STEPS:-4}"
