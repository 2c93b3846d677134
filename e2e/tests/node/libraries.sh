# A node loads the libraries that it uses, and does not start when another one could not be had.
#
# Tier: full
# Areas: node
trap members_finish EXIT
loaded() { grep -o '[^/]*\.so[^/]*$' "/proc/$(member_pid 1)/maps" | sort -u; }
late=$("$KATENA" libraries | cut -d ' ' -f 1 | sort -u)
for library in libssl libcurl libnftables; do check_contains "$late" $library; done
member_start 1
mk 1 create configmap alone >/dev/null
for library in libcrypto libcurl libnftables libldns libre2; do check_output_lacks $library loaded; done
member_join 2 1
mk 2 get configmap alone >/dev/null
check_contains "$(loaded)" libcrypto

curl=$(grep libcurl <<<"$late")
mkdir damaged
: >"damaged/$curl"
for command in server check takes-port; do
    check_fails "$curl" env LD_LIBRARY_PATH="$PWD/damaged" timeout 60 "$KATENA" $command --control-plane-only --data-dir "$PWD/data"
done
