# The backup goes by the wall clock, not by the chain's time, and warns about --at after that clock was set back.
#
# Tier: long
# Areas: backup
trap members_finish EXIT
gcc -shared -fPIC -O2 -o clock.so "$ROOT/e2e/fakes/clock.c"
python3 -c 'import struct; open("ahead", "wb").write(struct.pack("q", 8 * 3600 * 1000000))'
printf '#!/bin/sh\nCLOCK_AHEAD=%q LD_PRELOAD=%q exec %q "$@"\n' "$PWD/ahead" "$PWD/clock.so" "$KATENA" >early
chmod +x early
mkdir disk
backup=(--backup "$TEST_DIR/disk" --backup-key none)
price() { mk 1 get configmap "$1" -o 'jsonpath={.data.tea}'; }

echo "the chain's time is ahead"
KATENA=$PWD/early member_start 1
member_end 1 TERM
member_start 1 "${backup[@]}"
mk 1 create configmap prices --from-literal=tea=1
wait_for 60 mkatena 1 backup now
moment=$(date -u +%FT%T.%6NZ)
mk 1 patch configmap prices -p '{"data": {"tea": "2"}}'
check_output_lacks warning mkatena 1 restore cm/prices --at "$moment" --as old --yes
check_equal "$(price old)" 1

echo "the backup's time is ahead"
member_end 1 TERM
KATENA=$PWD/early member_start 1 "${backup[@]}"
wait_for 60 mkatena 1 backup now
member_end 1 TERM
member_start 1 "${backup[@]}"
mk 1 patch configmap prices -p '{"data": {"tea": "3"}}'
wait_for 60 mkatena 1 backup now
check_contains "$(mkatena 1 restore cm/prices --at "$moment" --as other --dry-run)" "was set back"
mk 1 delete configmap prices
mkatena 1 restore cm/prices --yes
check_equal "$(price prices)" 3
