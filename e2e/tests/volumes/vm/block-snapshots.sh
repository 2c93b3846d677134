# The unit tests of ext4 images and their snapshots, on Debian's kernel, which has the device mapper.
#
# Tier: release
# Areas: volumes
# Tools: vm-kernel
. "$ROOT/hack/lib/debian.sh"
. "$ROOT/e2e/lib/vm.sh"
trap vm_finish EXIT
programs=(unit_volume_block_snapshots unit_volume_ext4_images)
cp -a "$DEBIAN_CACHE/bookworm-kernel" root
for program in "${programs[@]}"; do
    install -D "$ROOT/build/test/$program" -t root/tests
    ldd "$ROOT/build/test/$program" | awk '$2 == "=>" && $1 !~ /^lib[cm]\.so/ { print $3 }' | xargs cp -L -t root/tests
done
VM_OPTIONS=() VM_LOG='dmesg | tail -n 40'
vm_begin root
rm -rf --one-file-system root
vm_boot
for program in "${programs[@]}"; do
    vm "LD_LIBRARY_PATH=/tests /tests/$program" | tee output
    check_no_match SKIPPED output
done
check_no_output vm "dmesg | grep -w -e BUG -e WARNING: || true"
