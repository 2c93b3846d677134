file(GLOB sources CONFIGURE_DEPENDS *.c)
add_executable(workloadsim ${sources})
set_target_properties(workloadsim PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/test)
target_include_directories(workloadsim PRIVATE ${CMAKE_SOURCE_DIR}/test/lib)
target_link_libraries(workloadsim PRIVATE katena_node PkgConfig::CMOCKA)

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
foreach(first 1 251 501 751) # a thousand together, side by side
  workloadsim_test(workloadsim_from_${first} "sim;long" ${long_timeout} --seed ${first} --seeds 250 --complete)
endforeach()
