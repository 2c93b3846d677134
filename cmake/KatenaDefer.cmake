enable_language(ASM)

# katena_defer(PROGRAM CALLERS target... LIBRARIES file...): what those static or object libraries call of these shared
# ones is loaded at its first call (pkg/lib/base/deferred.h). Where there are no stubs for the processor, all are loaded at
# the start; so they are with a sanitizer, which takes the place of some of their functions.
function(katena_defer program)
  cmake_parse_arguments(ARG "" "" "CALLERS;LIBRARIES" ${ARGN})
  if(KATENA_SANITIZE OR NOT CMAKE_LIBRARY_ARCHITECTURE MATCHES "^(x86_64|aarch64)-")
    set(ARG_LIBRARIES "")
  endif()
  foreach(caller ${ARG_CALLERS})
    list(APPEND objects $<TARGET_OBJECTS:${caller}>)
  endforeach()
  set(script ${CMAKE_SOURCE_DIR}/cmake/list_deferred.py)
  set(folder ${CMAKE_CURRENT_BINARY_DIR}/${program}_deferred)
  file(MAKE_DIRECTORY ${folder})
  add_custom_command(
    OUTPUT ${folder}/deferred_functions.inc
    COMMAND ${Python3_EXECUTABLE} ${script} ${folder}/deferred_functions.inc ${CMAKE_NM} ${CMAKE_READELF}
      ${ARG_LIBRARIES} -- ${objects}
    DEPENDS ${script} ${ARG_LIBRARIES} ${objects}
    COMMENT "Listing what ${program} loads late"
    COMMAND_EXPAND_LISTS)
  target_sources(${program} PRIVATE ${CMAKE_SOURCE_DIR}/pkg/lib/base/deferred_stubs.S ${folder}/deferred_functions.inc)
  target_include_directories(${program} PRIVATE ${folder})
  target_link_libraries(${program} PRIVATE katena_base)
  if(ARG_LIBRARIES)
    target_link_options(${program} PRIVATE -Wl,--as-needed)
  endif()
endfunction()
