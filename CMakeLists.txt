cmake_minimum_required(VERSION 3.25)
project(katena VERSION 0.12.0 LANGUAGES C CXX)
set(KUBERNETES_MINOR 37) # of the API that katena serves

set(CMAKE_C_STANDARD 17)
set(CMAKE_C_EXTENSIONS ON)
set(CMAKE_CXX_STANDARD 17) # for pkg/lib/pattern alone
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)

option(KATENA_TESTS "Build the unit tests" ON)
option(KATENA_FUZZ "Build the libFuzzer targets (needs clang)" OFF)
set(KATENA_SANITIZE "" CACHE STRING "Sanitizers to build with, e.g. address,undefined")
option(KATENA_BLS "Add up the votes of many with blst, which hack/lib/blst.sh makes" OFF)
option(KATENA_COVERAGE "Instrument for coverage" OFF)

list(APPEND CMAKE_MODULE_PATH ${CMAKE_SOURCE_DIR}/cmake)
include(KatenaFlags)
include(KatenaComponent)
include(KatenaEmbed)
include(KatenaDependencies)
include(KatenaSchemas)
include(KatenaDefer)

enable_testing()
add_subdirectory(pkg)
add_subdirectory(cmd)
if(KATENA_TESTS)
  add_subdirectory(test)
endif()
