file(GLOB sources CONFIGURE_DEPENDS *.c)
add_executable(workloadsim ${sources})
set_target_properties(workloadsim PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/test)
target_include_directories(workloadsim PRIVATE ${CMAKE_SOURCE_DIR}/test/lib)
target_link_libraries(workloadsim PRIVATE katena_node PkgConfig::CMOCKA)

# A fifth of the time goes to jansson, whose calls are cheaper within one binary.
find_library(JANSSON_ARCHIVE libjansson.a)
if(JANSSON_ARCHIVE)
  target_link_options(workloadsim PRIVATE LINKER:--whole-archive,${JANSSON_ARCHIVE},--no-whole-archive)
endif()

# Each WRAP(type, name, ...) of system.h takes the place of a function.
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${sources})
foreach(source ${sources})
  file(STRINGS ${source} wraps REGEX "^WRAP\\(")
  list(TRANSFORM wraps REPLACE "^WRAP\\([^,]+, ([a-z0-9_]+).*$" "LINKER:--wrap=\\1")
  target_link_options(workloadsim PRIVATE ${wraps})
endforeach()

function(workloadsim_test name labels timeout)
  add_test(NAME ${name} COMMAND workloadsim ${ARGN})
  set_tests_properties(${name} PROPERTIES LABELS "${labels}" TIMEOUT ${timeout} SKIP_RETURN_CODE 77)
endfunction()

workloadsim_test(workloadsim sim 600 --seed 2 --seeds 6 --repeat)
workloadsim_test(workloadsim_deleted_cronjob sim 600 --seed 250 --seeds 1)
foreach(first 1 251 501 751) # a thousand together, side by side
  workloadsim_test(workloadsim_from_${first} "sim;long" ${long_timeout} --seed ${first} --seeds 250 --complete)
endforeach()

# Each begins at a seed that notices it at once. CI has one for each guarantee, and one for the policies.
function(workloadsim_mutation name first labels)
  workloadsim_test(workloadsim_mutate_${name} "${labels}" 900 --mutate ${name} --seed ${first} --seeds 100 ${ARGN})
  set_tests_properties(workloadsim_mutate_${name} PROPERTIES PASS_REGULAR_EXPRESSION "violated: ")
endfunction()
workloadsim_mutation(delete-data 13 sim)
workloadsim_mutation(kill-evicted 5 sim)
workloadsim_mutation(replay-steps 17 sim)
workloadsim_mutation(no-warning 7 sim)
workloadsim_mutation(start-early 7 sim)
workloadsim_mutation(no-fencing 10029 sim)
workloadsim_mutation(keep-holder 29 "sim;long")
workloadsim_mutation(count-bytes 22 "sim;long" --lost)
workloadsim_mutation(split-release 82 "sim;long")
workloadsim_mutation(no-report 13 "sim;long")
workloadsim_mutation(always-majority 19 "sim;long")
workloadsim_mutation(start-anywhere 1 "sim;long")
workloadsim_mutation(renew-anywhere 2 "sim;long")
workloadsim_mutation(ignore-autonomy 10010 "sim;long")
workloadsim_mutation(ignore-witness 1 "sim;long")

katena_label_tests(. area=partitions area=controllers area=volumes area=pods unsanitized)
katena_label_tests(no-fencing full)
