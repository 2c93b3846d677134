#!/bin/sh
# run.sh DIR: checks the models with Spin in DIR, and that it notices when a rule is left out.
set -eu
command -v spin >/dev/null || { echo "spin is not installed"; exit 77; }
model=$(cd "$(dirname "$0")" && pwd)/finality.pml
mkdir -p "$1"
cd "$1"

# check NAME ERRORS [DEFINE...]: explores all states and expects that many errors.
check() {
    name=$1
    expected=$2
    shift 2
    spin -a "$@" "$model" >spin.log
    cc -O2 -w -DSAFETY -DNOREDUCE -DCOLLAPSE -o pan pan.c
    ./pan -m1000000 -w22 >"$name.log" 2>&1 || true
    grep -E 'errors:|states, stored' "$name.log"
    if grep -i 'search depth too small\|out of memory\|reached -DMEMLIM' "$name.log"; then
        echo "$name: the search ended early"
        exit 1
    fi
    grep -q "errors: $expected\$" "$name.log" || { echo "$name: expected $expected errors"; exit 1; }
}

check rules 0
check change_at_once 1 -DAT_ONCE
check no_lock 1 -DNO_LOCK

model=$(dirname "$model")/majority.pml
check majority 0
check majority_no_claim 1 -DNO_CLAIM
check majority_part_of_the_side 1 -DPART_OF_THE_SIDE
check majority_false_taint 0 -DFALSE_TAINT
check majority_claim_first 1 -DFALSE_TAINT -DCLAIM_FIRST

model=$(dirname "$model")/staged.pml
check staged 0
check staged_no_adoption 1 -DNO_ADOPTION
check staged_not_shared 1 -DNOT_SHARED

model=$(dirname "$model")/contact.pml
check contact 0
check contact_early_ack 1 -DEARLY_ACK
check contact_local_read 1 -DLOCAL_READ
check contact_show_staged 1 -DSHOW_STAGED

model=$(dirname "$model")/boot_order.pml
check boot_order 0
check boot_order_no_record 1 -DNO_RECORD
check boot_order_forget_at_contact 1 -DFORGET_AT_CONTACT

model=$(dirname "$model")/short_fork.pml
check short_fork 0
check short_fork_no_wait 1 -DNO_WAIT

model=$(dirname "$model")/committee.pml
check committee 0
check committee_one_liar 0 -DLIARS=4
check committee_two_liars 1 -DLIARS=6
check committee_at_once 1 -DAT_ONCE
check committee_swap 1 -DSWAP
check committee_standby_votes 1 -DSTANDBY_VOTES
check committee_reach 1 -DREACH
