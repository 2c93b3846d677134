# PostgreSQL is copied while it moves money between accounts, and loses its node. It goes on elsewhere with what was
# committed before the last copy, with sound pages and indexes, and with no transfer half done.
#
# Tier: long
# Areas: volumes
# Tools: postgres
. "$ROOT/e2e/lib/kept.sh"
kept_begin 3 "$ROOT/build/images/apps/postgres.tar"
TOLERATED=10 kept_set katena.local/postgres:1 65534 "[ -e /data/pg ] || initdb -k -N /data/pg; exec postgres -D /data/pg -k /tmp"
sql() { db_exec "$1" psql -h /tmp -qAtc "$2" postgres; }
wait_for 240 sql 1 "select 1"
old=$(runs_on 1)
other=$((old % 3 + 1))
in_db "$old" "pgbench -h /tmp -iq postgres && (pgbench -h /tmp -n -c 2 -R 40 -T 300 postgres >/dev/null 2>&1 &)"
wait_equal 120 t sql "$old" "select count(*) > 100 from pgbench_history"
committed=$(sql "$old" "select count(*) from pgbench_history")
wait_for 120 copied "$old" 2 0
wait_for 120 copied "$other" 2 $(($(newest_copy "$old") + 1))

net_cut "$other $((other % 3 + 1))"
net_end "$old" KILL
in_net "$old" "$KATENA" server --cleanup --data-dir "$(net_dir "$old")"
wait_for 240 runs_elsewhere "$other" "$old"
wait_equal 120 t sql "$other" "select count(*) >= $committed from pgbench_history"
check_contains "$(nk "$other" logs db-0)" "automatic recovery in progress"
check_equal "$(sql "$other" "select count(distinct sum) from (select sum(delta) from pgbench_history union all
    select sum(abalance) from pgbench_accounts union all select sum(tbalance) from pgbench_tellers) sums")" 1
sql "$other" "create extension amcheck; select bt_index_parent_check('pgbench_accounts_pkey', true)"
check_equal "$(sql "$other" "select count(*) from verify_heapam('pgbench_accounts')")" 0
told "$other" VolumeRestored

echo "the new node loses the directory"
pod=$(nk "$other" get pod db-0 -o 'jsonpath={.metadata.uid}')
is_another() { nk "$other" get pod db-0 -o json | jq -e ".metadata.uid != \"$pod\""; }
mv "$(nk "$other" get pv -o 'jsonpath={..local.path}')" taken
wait_for 120 told "$other" "has lost the volume's directory"
wait_for 120 is_another
wait_equal 120 t sql "$other" "select count(*) >= $committed from pgbench_history"
