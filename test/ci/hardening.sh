#!/usr/bin/env bash
# hardening.sh KATENA: the binary was built with the protections of cmake/KatenaFlags.cmake.
. "$(dirname "$0")/../../hack/lib/common.sh"

elf=$(readelf --wide --dynamic --segments --dyn-syms "$1")

# has PATTERN PROTECTION
has() {
    grep -qE "$1" <<<"$elf" || die "$2 is missing"
}

has 'FLAGS_1.* PIE' "position-independent code"
has 'GNU_RELRO' "RELRO"
has 'FLAGS_1.* NOW' "immediate binding"
has 'GNU_STACK.* RW  ' "a stack that is not executable"
has '__stack_chk_fail' "the stack protector"
has '__(mem|v?sn)[a-z]+_chk' "_FORTIFY_SOURCE"
