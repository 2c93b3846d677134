# Virtual machines (vm.sh) on the switch of netns.sh. Machine I has its files in ./machineI. Sourced, not run.

# on I COMMAND...: a function of vm.sh for that machine.
on() { (cd "$TEST_DIR/machine$1" && "${@:2}"); }

# machine_plug I: its port of the switch.
machine_plug() {
    ip tuntap add "ke2e$1" mode tap
    ip link set "ke2e$1" master "$NET_SWITCH" up
}

# machine_network I: sets VM_OPTIONS to a network device at that port, and to the host's clock.
machine_network() {
    VM_OPTIONS=(-netdev "tap,id=net,ifname=ke2e$1,script=no,downscript=no" -device "virtio-net-pci,netdev=net,romfile=,mac=52:54:00:00:00:0$1")
}

# What the machine has not written to its disks is lost.
power_cut() {
    ! on "$1" vm_running || kill -KILL "$(<"$TEST_DIR/machine$1/qemu.pid")"
    wait_for 30 eval "! on $1 vm_running"
}
