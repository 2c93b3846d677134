# STEPS steps of volume_model.sh for each class, on three servers, with an access mode that the seed draws. DRBD is a stand-in
# here: see drbd_stand_in.py.
#
# Tier: long
# Areas: volumes, backup
# Tools: nfs
. "$ROOT/e2e/lib/volume_model.sh"
MODEL_CLASSES=(local-path kept-often kept-images limited mirrored)
mode=''
stand_in_install 3
model_begin 3
for class in "${MODEL_CLASSES[@]}"; do
    draw mode ReadWriteOnce ReadWriteOncePod ReadWriteMany
    model_run "$class" "$mode" "${STEPS:-6}"
done
