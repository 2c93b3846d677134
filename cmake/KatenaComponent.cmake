# katena_component(LAYER/NAME DEPS a b LIBS x y): one static library for pkg/LAYER/NAME and its sub-folders.
# Its headers are included as "NAME/header.h".
# DEPS are other components, LIBS are imported targets of system libraries.
# A component sees only what it names here: see katena_check_dependencies.
function(katena_component path)
  get_filename_component(name ${path} NAME)
  set(folder ${CMAKE_SOURCE_DIR}/pkg/${path})
  cmake_parse_arguments(ARG "" "" "DEPS;LIBS" ${ARGN})
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${folder}/*.c ${folder}/*.cc)
  list(FILTER sources EXCLUDE REGEX "/pause/pause\\.c$") # a binary of its own
  if(NOT sources)
    add_library(katena_${name} INTERFACE)
    set(scope INTERFACE)
  else()
    add_library(katena_${name} STATIC ${sources})
    set(scope PUBLIC)
  endif()
  if(path MATCHES "^apiserver/") # the others do not see the members of struct api_server
    target_compile_definitions(katena_${name} PRIVATE KATENA_APISERVER)
  endif()
  foreach(dep ${ARG_DEPS})
    target_link_libraries(katena_${name} ${scope} katena_${dep})
  endforeach()
  target_link_libraries(katena_${name} ${scope} ${ARG_LIBS})
  set_property(GLOBAL APPEND PROPERTY KATENA_COMPONENTS ${name})
  set_property(GLOBAL PROPERTY KATENA_PATH_${name} ${path})
endfunction()

# katena_check_dependencies(NAME): links all of a component with nothing but what it names, so that a call of anything else
# stops the build. hack/lib/layers.py does the same for includes.
function(katena_check_dependencies name)
  add_executable(link_check_${name} ${CMAKE_SOURCE_DIR}/test/lib/link_check.c $<TARGET_OBJECTS:katena_${name}>)
  target_link_libraries(link_check_${name} PRIVATE katena_${name})
endfunction()

# katena_test_program(NAME SOURCE): of cmocka. The test's own code is not optimized, which saves most of the time that it
# takes to compile.
function(katena_test_program program source)
  add_executable(${program} ${source})
  target_include_directories(${program} PRIVATE ${CMAKE_SOURCE_DIR}/test/lib)
  target_compile_options(${program} PRIVATE -O0)
  target_link_libraries(${program} PRIVATE PkgConfig::CMOCKA)
  add_test(NAME ${program} COMMAND ${program})
  set_tests_properties(${program} PROPERTIES REQUIRED_FILES ${source}) # hack/test reads its header
endfunction()

# katena_label_tests(REGEX LABEL...): adds labels to the tests of this directory whose names match. hack/test takes a test's
# tier, areas and tools from them (docs/internals/testing.md#headers).
function(katena_label_tests regex)
  get_property(tests DIRECTORY PROPERTY TESTS)
  list(FILTER tests INCLUDE REGEX "${regex}")
  set_property(TEST ${tests} APPEND PROPERTY LABELS ${ARGN})
endfunction()

# katena_unit_tests(NAME DEPS ...): each test/unit/LAYER/NAME/test_*.c becomes the program unit_NAME_*
# and one ctest entry; `./unit_NAME_x 'pattern'` runs only the cases that match.
function(katena_unit_tests name)
  cmake_parse_arguments(ARG "" "" "DEPS" ${ARGN})
  get_property(path GLOBAL PROPERTY KATENA_PATH_${name})
  file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/test/unit/${path}/test_*.c)
  foreach(source ${sources})
    get_filename_component(stem ${source} NAME_WE)
    string(REGEX REPLACE "^test_" "" stem ${stem})
    set(program unit_${name}_${stem})
    katena_test_program(${program} ${source})
    target_link_libraries(${program} PRIVATE katena_${name})
    foreach(dep ${ARG_DEPS})
      target_link_libraries(${program} PRIVATE katena_${dep})
    endforeach()
    set_tests_properties(${program} PROPERTIES LABELS unit TIMEOUT 300)
    if(KATENA_SANITIZE) # going through each place of a crash, or a day of samples, takes minutes there
      set_tests_properties(${program} PROPERTIES TIMEOUT 900)
    endif()
  endforeach()
endfunction()
