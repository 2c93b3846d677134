# A virtual machine, by default without a network device, with its files in the current directory. Sourced, not run.
#
#   vm_begin DIR            its disk, out of a root of Debian
#   vm_boot                 switches it on, and waits until systemd has started everything
#   vm COMMAND              runs a command of sh in it, as root
#   vm_wait COMMAND         until that succeeds
#   vm_power_button         presses it, and waits until the machine is off
#   vm_finish               for the trap of the exit
#
# It is emulated, which needs no right to KVM, and while it works its clock counts instructions: however busy the host
# is, the timeouts of systemd and katena are those of a small board.

VM_PATIENCE=1800 # seconds of the host for one step
# Commands that wait for the end of the boot, and print the end of katena's log. A machine without systemd has others.
VM_STARTED='until systemctl show --property=Version >/dev/null 2>&1; do sleep 1; done; systemctl --quiet is-system-running --wait'
VM_LOG='journalctl --unit=katena --lines=25 --output=cat'
# NVMe needs no initrd, and systemd gives a shell on the second serial line. The last ones spare the emulator work:
# above all, it translates a library anew for each address at which that is loaded.
VM_KERNEL_OPTIONS=(root=/dev/nvme0n1 rw nvme_core.io_timeout=1800 console=ttyS0 quiet panic=-1 systemd.debug_shell=ttyS1
    systemd.getty_auto=no norandmaps mitigations=off init_on_alloc=0 cryptomgr.notests audit=0)
VM_MACHINE=(qemu-system-x86_64 -machine q35 -cpu qemu64 -m 2G -serial chardev:console -serial pipe:shell)
# A machine with a network device needs the host's clock instead.
VM_OPTIONS=(-icount shift=0)

vm_begin() {
    cp "$1"/boot/vmlinuz-* kernel
    mke2fs -q -F -t ext4 -d "$1" disk 8G >/dev/null
    mkfifo shell.{in,out} monitor.{in,out}
}

vm_boot() {
    "${VM_MACHINE[@]}" -nodefaults -display none -no-reboot -accel tcg "${VM_OPTIONS[@]}" \
        -kernel kernel -append "${VM_KERNEL_OPTIONS[*]}" \
        -drive file=disk,format=raw,if=none,id=disk,cache=unsafe -device nvme,serial=root,drive=disk \
        -chardev file,id=console,path=console.log,append=on -monitor pipe:monitor \
        >>console.log 2>&1 &
    echo $! >qemu.pid
    timeout $VM_PATIENCE bash -c 'read -r -d "#" <shell.out' || fail "no shell in the machine: $(tail console.log)"
    # shellcheck disable=SC2016 # of the machine's shell
    echo 'stty raw -echo; HOME=/root exec sh -c '\''while echo "
vm-status $?" && read -r c; do sh -ec "$(echo "$c" | base64 -d)" </dev/null 2>&1; done'\' >shell.in
    vm_answer >/dev/null
    vm "$VM_STARTED" || fail "units have failed: $(vm systemctl --failed)"
}

vm_answer() {
    local line
    while IFS= read -r -t $VM_PATIENCE line; do
        case $line in
        "vm-status "*) return "${line#* }" ;;
        ?*) echo "$line" ;;
        esac
    done <shell.out
    fail "the machine does not answer: $(tail console.log)" >&2
}

vm() {
    vm_running || fail "the machine is off: $(tail console.log)" >&2
    printf '%s\n' "$(base64 -w0 <<<"$*")" >shell.in
    vm_answer
}

vm_wait() {
    vm "for _ in \$(seq 200); do if ($*) >/dev/null 2>&1; then exit; fi; sleep 1; done; $*" || fail "this did not come true: $*"
}

vm_running() {
    [ -e qemu.pid ] && pid_running "$(<qemu.pid)"
}

vm_power_button() {
    echo system_powerdown >monitor.in
    wait_for $VM_PATIENCE eval '! vm_running'
}

vm_finish() {
    local rc=$?
    if vm_running; then
        [ $rc = 0 ] || (VM_PATIENCE=60 vm "$VM_LOG") || true
        kill -KILL "$(<qemu.pid)"
    fi
    rm -f disk
}
