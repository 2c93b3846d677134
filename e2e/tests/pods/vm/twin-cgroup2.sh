# The thorough scenarios behave as they were recorded on Kubernetes with cgroup v2, on Debian's kernel, through a crash of katena.
#
# Tier: release
# Areas: pods
# Tools: runtime, vm-twin
. "$ROOT/e2e/lib/twin.sh"
. "$ROOT/e2e/lib/vm.sh"
trap vm_finish EXIT
VM_PATIENCE=3400
VM_LOG='tail -n 25 /twin/*katena.log'
VM_MACHINE+=(-m 3G)
cp -a "$DEBIAN_CACHE/bookworm-twin" root
runtime_lay_out root/twin "$KATENA"
# katena names the libraries that it loads on demand, too.
mapfile -t libraries < <(strings "$KATENA" | sed -n 's|^lib.*\.so\.[0-9]*$|/lib/x86_64-linux-gnu/&|p')
for library in $(ldd "${libraries[@]}" | grep -o '/[^ :]*' | sort -u); do [ -e "root$library" ] || install -D "$library" "root$library"; done
twin_images root/twin/images
cp -r "$ROOT/e2e/twin" root/twin/test
vm_begin root
rm -rf --one-file-system root
vm_boot
check_equal "$(vm stat -fc %T /sys/fs/cgroup)" cgroup2fs
vm 'modprobe -a overlay bridge br_netfilter veth; cd /twin
    KATENA=/twin/bin/katena TWIN_IMAGES=/twin/images python3 test/main.py server --thorough --disturbances kill'
