# The files of ui/, bundled with Debian's JavaScript libraries, as a table of struct api_file.
find_program(ESBUILD esbuild REQUIRED)
find_path(NODE_MODULES preact/package.json PATHS /usr/share/nodejs NO_CMAKE_FIND_ROOT_PATH REQUIRED)
file(GLOB_RECURSE page_sources CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/ui/*)
add_custom_command(
  OUTPUT ${CMAKE_BINARY_DIR}/page_files.c
  COMMAND ${Python3_EXECUTABLE} ${CMAKE_SOURCE_DIR}/cmake/bundle_page.py ${ESBUILD} ${NODE_MODULES}
    ${CMAKE_SOURCE_DIR}/ui ${CMAKE_BINARY_DIR}/page_files.c
  DEPENDS ${page_sources} ${CMAKE_SOURCE_DIR}/cmake/bundle_page.py
  COMMENT "Bundling the page")
target_sources(katena_dashboard PRIVATE ${CMAKE_BINARY_DIR}/page_files.c)
