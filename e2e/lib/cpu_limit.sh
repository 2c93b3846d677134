# A cgroup, $CPU_LIMITED, whose processes share a part of one core.

# cpu_limit_begin QUOTA_US PERIOD_US. The caller removes the directory.
cpu_limit_begin() {
    local root=/sys/fs/cgroup
    [ ! -d $root/cpu ] || root=$root/cpu
    CPU_LIMITED=$(mktemp -d "$root/e2e-board.XXXXXX")
    if [ -e "$CPU_LIMITED/cpu.max" ]; then
        echo "$1 $2" >"$CPU_LIMITED/cpu.max"
    else
        echo "$2" >"$CPU_LIMITED/cpu.cfs_period_us"
        echo "$1" >"$CPU_LIMITED/cpu.cfs_quota_us"
    fi
}
