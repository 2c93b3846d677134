# Objects that are locked to users' keys change only with their signatures, on every node.
#
# Tier: full
# Areas: security
# Variants: tsan
. "$ROOT/e2e/lib/locks.sh"
trap members_finish EXIT
member_start 1
member_join 2 1
prices 1 | mk 1 apply -f -
till 4711 | mk 1 apply -f -

check_equal "$(stat -c %a config/katena/keys/ana.key)" 600
check_fails "never overwritten" "$KATENA" key create ana
check_contains "$("$KATENA" key list)" "$ANA  ana"

echo "one key"
mkatena 1 lock cm/prices --key ana
wait_for 30 mkatena 2 lock cm/prices
check_fails "(Forbidden): configmaps \"prices\" is forbidden: locked by $ANA" mk 2 label cm/prices a=b
check_fails "locked by $ANA" mk 2 delete cm/prices
check_fails "cannot sign this" mkatena 2 apply --key bob -f <(prices 2)
prices 2 | mkatena 2 apply --key ana -f -
wait_equal 30 2 field 1 cm/prices .data.tea
check_fails "could still unlock" mkatena 1 lock cm/prices --key ana --to "$BOB"
mkatena 1 unlock cm/prices --key recovery
mk 1 delete cm/prices

echo "two of three, and a new encryption key"
mkatena 1 lock secret/till --key ana --key "$BOB" --key "$EVA" --threshold 2
mkatena 1 node rotate-sealing-key
change=$(till 1234 | pending mkatena 1 apply --key ana -f -)
check_equal "$(pin 1)" 4711
wait_contains 30 "(changed)" bash -c '! "$@" 2>&1' - "$KATENA" approve "$change" --key bob --data-dir "$(member_dir 2)"
check_fails "+  pin: MTIzNA==" script -qec "$KATENA approve $change --key bob --data-dir $(member_dir 2)" /dev/null <<<n
mkatena 2 approve "$change" --key bob --yes 2>review
check_no_match 'MTIzNA==\|NDcxMQ==\|stringData' review
wait_equal 30 1234 pin 1
check_fails "has changed since" mkatena 1 approve "$change" --key eva --yes

echo "who signed"
wait_contains 30 "change secrets default/till by system:admin, signed by $ANA, $BOB" mkatena 1 chain verify
locks=$(mkatena 1 chain verify -o json | jq .locks)
check_equal "$(jq -r 'map(.action) | join(" ")' <<<"$locks")" "lock change unlock lock re-encrypt change"
mkatena 1 chain prove "$(jq -r 'last.transaction' <<<"$locks")" --without-content >proof.json
check_equal "$(jq -r '.transaction.signers | join(" ")' proof.json)" "$ANA $BOB"
check_contains "$("$KATENA" chain verify --proof proof.json)" "signed by $ANA, $BOB"
