find_package(Python3 REQUIRED COMPONENTS Interpreter)

# katena_schema_tables(OUT FOLDER [MORE]): makes the tables from api/, and from the kinds of MORE. OUT is set to their files:
# what kinds are, which rules they have, and which controllers work on them.
function(katena_schema_tables out folder)
  file(GLOB_RECURSE facts CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/api/*.json)
  foreach(more ${ARGN})
    file(GLOB_RECURSE others CONFIGURE_DEPENDS ${more}/*.json)
    list(APPEND facts ${others})
  endforeach()
  set(script ${CMAKE_SOURCE_DIR}/cmake/compile_schemas.py)
  set(tables ${folder}/schema_tables.c ${folder}/kind_rules.c ${folder}/controller_types.c)
  file(MAKE_DIRECTORY ${folder})
  add_custom_command(OUTPUT ${tables}
    COMMAND ${Python3_EXECUTABLE} ${script} ${CMAKE_SOURCE_DIR}/api ${ARGN} ${folder}
    DEPENDS ${script} ${facts}
    COMMENT "Compiling api/ into tables")
  set(${out} ${tables} PARENT_SCOPE)
endfunction()

# katena_compile_schemas(SCHEMAS RULES CONTROLLERS): adds these tables to these components.
function(katena_compile_schemas)
  katena_schema_tables(tables ${CMAKE_BINARY_DIR}/generated)
  add_custom_target(katena_tables DEPENDS ${tables})
  foreach(component table IN ZIP_LISTS ARGV tables)
    target_sources(katena_${component} PRIVATE ${table})
    add_dependencies(katena_${component} katena_tables)
  endforeach()
endfunction()

# katena_newer_program(NAME FOLDER): katena as a later release, with the kinds of FOLDER beside those of api/. Only the
# tables differ, which the linker takes from here before it looks into the libraries.
function(katena_newer_program name more)
  katena_schema_tables(tables ${CMAKE_BINARY_DIR}/generated/${name} ${more})
  add_executable(${name} $<TARGET_OBJECTS:katena> ${tables})
  target_link_libraries(${name} PRIVATE katena_commands)
endfunction()

# docs/reference/api-coverage.md and crd/ must say what api/ holds.
add_test(NAME api_coverage COMMAND ${Python3_EXECUTABLE} ${CMAKE_SOURCE_DIR}/hack/gen-coverage --check)
add_test(NAME api_crds COMMAND ${Python3_EXECUTABLE} ${CMAKE_SOURCE_DIR}/hack/gen-crds --check)
set_tests_properties(api_coverage api_crds PROPERTIES LABELS unit)
