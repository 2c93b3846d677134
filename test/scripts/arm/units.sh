#!/usr/bin/env bash
# The unit tests of what all nodes have to agree on, built for arm64 and run under qemu-user.
#
# Tier: release
# Areas: api, consensus
# Tools: arm64-package
. "$(dirname "$0")/../../../hack/lib/common.sh"
. "$ROOT/hack/lib/debian.sh"

tests=(unit_chain_{block,hash,lthash,merkle,order,script,tx,vote,wire} unit_codec_{cursor,json,yaml}
    unit_base_{byte_queue,find} unit_object_{encodings,golden,quantity}
    unit_cel_language unit_cri_image unit_kind_cases unit_validator_tx_rules unit_replay_decide)
# shellcheck disable=SC2016 # of the inner shell
debian_run "$(debian_suite)-arm64" bash -ec '. hack/lib/common.sh; install_packages tzdata
    hack/build release --target "$@"; for test; do run_built "build/test/$test"; done' hack/test "${tests[@]}"
