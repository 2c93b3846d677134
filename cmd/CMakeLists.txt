file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.c)
add_library(katena_commands OBJECT ${sources})
target_include_directories(katena_commands PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(katena_commands PUBLIC katena_node katena_envtest)

# Looked up at each build. Only version.c reads it, so a new commit compiles one file.
set(commit_header ${CMAKE_CURRENT_BINARY_DIR}/commit/katena_commit.h)
add_custom_target(katena_commit BYPRODUCTS ${commit_header} COMMAND ${CMAKE_COMMAND} -DSOURCE=${CMAKE_SOURCE_DIR}
  -DOUTPUT=${commit_header} -P ${CMAKE_SOURCE_DIR}/cmake/write_commit.cmake)
add_dependencies(katena_commands katena_commit)
set_source_files_properties(version.c PROPERTIES INCLUDE_DIRECTORIES ${CMAKE_CURRENT_BINARY_DIR}/commit)

add_executable(katena)
target_link_libraries(katena PRIVATE katena_commands)
set_target_properties(katena PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})

# The libraries that not every node uses.
foreach(library CURL LDNS NFTABLES NGHTTP2 OPENSSL PCRE2 PSL RE2 SECCOMP WEBSOCKETS YAML ZLIB ZSTD)
  list(APPEND deferred ${${library}_LINK_LIBRARIES})
endforeach()
list(FILTER deferred INCLUDE REGEX "\\.so$")
foreach(library libstdc++.so libm.so.6)
  execute_process(COMMAND ${CMAKE_CXX_COMPILER} -print-file-name=${library}
    OUTPUT_VARIABLE file OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
  list(APPEND deferred ${file})
endforeach()
get_property(components GLOBAL PROPERTY KATENA_COMPONENTS)
list(TRANSFORM components PREPEND katena_)
katena_defer(katena CALLERS katena_commands ${components} LIBRARIES ${deferred})
