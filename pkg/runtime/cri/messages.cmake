# What pkg/runtime/cri needs built first: the messages from the .proto files, and the program of the sandbox image.
find_program(PROTOC_C protoc-c REQUIRED)
set(cri_generated ${CMAKE_BINARY_DIR}/generated/cri)
file(MAKE_DIRECTORY ${cri_generated})
foreach(schema cri external plugin store)
  add_custom_command(
    OUTPUT ${cri_generated}/${schema}.pb-c.c ${cri_generated}/${schema}.pb-c.h
    COMMAND ${PROTOC_C} --c_out=${cri_generated} -I${CMAKE_SOURCE_DIR}/pkg/runtime/cri ${schema}.proto
    DEPENDS ${CMAKE_SOURCE_DIR}/pkg/runtime/cri/${schema}.proto)
  list(APPEND cri_messages ${cri_generated}/${schema}.pb-c.c ${cri_generated}/${schema}.pb-c.h)
endforeach()
add_custom_command(
  OUTPUT ${cri_generated}/pause
  COMMAND ${CMAKE_C_COMPILER} -Os -static -nostdlib -ffreestanding -fno-stack-protector -s -Wl,--build-id=none
          -o ${cri_generated}/pause ${CMAKE_SOURCE_DIR}/pkg/runtime/cri/pause/pause.c
  DEPENDS ${CMAKE_SOURCE_DIR}/pkg/runtime/cri/pause/pause.c)
add_custom_target(cri_messages DEPENDS ${cri_messages} ${cri_generated}/pause)
add_dependencies(katena_cri cri_messages)
target_sources(katena_cri PRIVATE ${cri_messages})
target_include_directories(katena_cri PUBLIC ${CMAKE_BINARY_DIR}/generated)
set_source_files_properties(${CMAKE_SOURCE_DIR}/pkg/runtime/cri/image.c PROPERTIES
  COMPILE_DEFINITIONS "KATENA_PAUSE_PATH=\"${cri_generated}/pause\""
  OBJECT_DEPENDS ${cri_generated}/pause)
