# A conversion is interrupted at random by power cuts. The volume has its data at all times, and is converted in the end.
#
# Tier: long
# Areas: volumes
. "$ROOT/e2e/lib/kept.sh"
RANDOM=${SEED:=$RANDOM}
echo "seed $SEED"
kept_begin 1 "$ROOT/build/images/busybox.tar"
CLASS=local-path kept_set katena.local/busybox:1 0 "exec sleep 3000"
wait_for 120 runs_on 1
in_db 1 "cd /data; for i in \$(seq 40); do head -c 5000000 /dev/urandom >\$i; done; md5sum ? ?? >sums; sync"
path=$(nk 1 get pv -o 'jsonpath={..local.path}')
has_begun() { [ -L "$path.converting" ] || [ -L "$path" ]; }
nk 1 annotate pv --all katena.io/convert=true
for pause in 0 0.$((RANDOM % 10)) 1.$((RANDOM % 10)) 2.$((RANDOM % 10)) 3.$((RANDOM % 10)); do
    wait_for 60 has_begun
    sleep "$pause"
    net_end 1 KILL
    [ ! -e "$path" ] || (cd "$path" && md5sum --quiet -c sums) || violated "the volume is not whole"
    echo "after $pause s: $(cd "${path%/*}" && stat -c '%F' "${path##*/}"*  | paste -sd,)"
    in_net 1 "$KATENA" server --cleanup --data-dir "$(net_dir 1)"
    net_node_start 1
done
volume 1 convert data-db-0
wait_for 120 in_db 1 "grep ' /data-.* /data ' /proc/self/mountinfo && cd /data && md5sum -c sums"
check_equal "$(find "${path%/*}" -maxdepth 2 -name '*.img' -o -name '*.converting' -o -name '*.new' | wc -l)" 1
