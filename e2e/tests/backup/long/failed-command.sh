# A restore warns of a copy that was made after a backup command had failed halfway.
#
# Tier: long
# Areas: backup
. "$ROOT/e2e/lib/kept.sh"
backups_configure
kept_begin 1 "$ROOT/build/images/busybox.tar"
CLASS=local-path kept_set katena.local/busybox:1 0 "exec sleep 3000"
nk 1 set env statefulset/db 'KATENA_BACKUP_COMMAND=cat /data/rows >/data/dump'
wait_for 120 in_db 1 "env | grep KATENA_BACKUP_COMMAND && echo orders >/data/rows"
katena() { "$KATENA" "$@" --data-dir "$(net_dir 1)"; }
plan() { katena restore pvc/data-db-0 -n default --as restored --dry-run; }
katena backup now
check_output_lacks "command had failed" plan

in_db 1 "rm /data/rows"
check_fails KATENA_BACKUP_COMMAND katena backup now
check_contains "$(plan)" "command had failed"

in_db 1 "echo more >/data/rows"
katena backup now
check_output_lacks "command had failed" plan
