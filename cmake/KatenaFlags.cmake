# Warnings are errors; the sanitizers, coverage and fuzzing are chosen by preset.
add_compile_options(
  -Wall -Wextra -Werror -Wshadow
  $<$<COMPILE_LANGUAGE:C>:-Wstrict-prototypes> $<$<COMPILE_LANGUAGE:C>:-Wmissing-prototypes>
  -Wwrite-strings -Wpointer-arith -Wformat=2 -Wundef -Wvla
  -fno-common)
add_compile_definitions(_GNU_SOURCE)

# Hardening; test/ci/hardening.sh checks the binary. glibc's bounds checks need the optimizer, and hide calls from the
# sanitizers.
add_compile_options(-fstack-protector-strong -fstack-clash-protection $<$<COMPILE_LANGUAGE:CXX>:-D_GLIBCXX_ASSERTIONS>)
add_link_options(-Wl,-z,relro,-z,now,-z,noexecstack)
if(NOT KATENA_SANITIZE)
  add_compile_options("$<$<NOT:$<CONFIG:Debug>>:-U_FORTIFY_SOURCE;-D_FORTIFY_SOURCE=3>")
endif()

# A header and not a flag, so that a new version recompiles only the files that use it.
file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/version/katena_version.h CONTENT [[
#define KATENA_VERSION "@PROJECT_VERSION@"
#define KUBERNETES_MAJOR "1"
#define KUBERNETES_MINOR "@KUBERNETES_MINOR@"
#define KUBERNETES_RELEASE KUBERNETES_MAJOR "." KUBERNETES_MINOR
]])
include_directories(${CMAKE_BINARY_DIR}/version)
foreach(layer lib ledger kube net control runtime storage agent apiserver feature ops)
  include_directories(${CMAKE_SOURCE_DIR}/pkg/${layer})
endforeach()
include_directories(${CMAKE_SOURCE_DIR}/pkg)

# Nodes of all architectures must come to the same bytes. Left alone, arm64 has an unsigned char, and rounds a product
# and a sum as one.
if(NOT CMAKE_LIBRARY_ARCHITECTURE MATCHES "^x86_64")
  add_compile_options(-fsigned-char -ffp-contract=off)
endif()

# The tables of schemas are full of pointers, whose relocations would be 0.7 MiB that each start reads. Debian 12's mold
# takes the option too, but makes a program that does not start.
if(NOT CMAKE_CROSSCOMPILING)
  include(CheckCSourceRuns)
  set(CMAKE_REQUIRED_LINK_OPTIONS -Wl,--fatal-warnings,-z,pack-relative-relocs)
  check_c_source_runs("int main(void) { return 0; }" KATENA_PACKS_RELOCATIONS)
  unset(CMAKE_REQUIRED_LINK_OPTIONS)
  if(KATENA_PACKS_RELOCATIONS)
    add_link_options(-Wl,-z,pack-relative-relocs)
  endif()
endif()

if(KATENA_SANITIZE)
  add_compile_options(-fsanitize=${KATENA_SANITIZE} -fno-omit-frame-pointer)
  add_link_options(-fsanitize=${KATENA_SANITIZE})
  if(KATENA_SANITIZE MATCHES "address|thread")
    add_compile_definitions(KATENA_WATCHED_MALLOC) # the sanitizer's allocator is in the place of glibc's
  endif()
  if(KATENA_SANITIZE MATCHES "undefined")
    add_compile_options(-fno-sanitize-recover=undefined)
  endif()
endif()

if(KATENA_COVERAGE)
  add_compile_options(--coverage)
  add_link_options(--coverage)
endif()

if(KATENA_FUZZ)
  add_compile_options(-fsanitize=fuzzer-no-link)
endif()

# Assertions stay in every build: a bug ends the process rather than damaging the chain.
foreach(kind RELEASE RELWITHDEBINFO MINSIZEREL)
  string(REPLACE "-DNDEBUG" "" CMAKE_C_FLAGS_${kind} "${CMAKE_C_FLAGS_${kind}}")
endforeach()
