# katena_embed(COMPONENT SYMBOL FILE): compiles FILE (relative to the source directory) into katena_COMPONENT as
# `const unsigned char SYMBOL[]` and `const size_t SYMBOL_len`.
function(katena_embed component symbol file)
  set(source ${CMAKE_BINARY_DIR}/embedded/${symbol}.c)
  add_custom_command(
    OUTPUT ${source}
    COMMAND ${CMAKE_COMMAND} -DINPUT=${CMAKE_SOURCE_DIR}/${file} -DOUTPUT=${source} -DSYMBOL=${symbol}
      -P ${CMAKE_SOURCE_DIR}/cmake/embed_file.cmake
    DEPENDS ${CMAKE_SOURCE_DIR}/${file} ${CMAKE_SOURCE_DIR}/cmake/embed_file.cmake
    COMMENT "Embedding ${file}")
  target_sources(katena_${component} PRIVATE ${source})
endfunction()

# katena_embed_folder(COMPONENT SYMBOL FOLDER): the same of a JSON object that has each NAME.json of FOLDER under NAME.
function(katena_embed_folder component symbol folder)
  file(GLOB files CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/${folder}/*.json)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${files})
  set(all "{}")
  foreach(file ${files})
    get_filename_component(name ${file} NAME_WLE)
    file(READ ${file} text)
    string(JSON all SET "${all}" ${name} "${text}")
  endforeach()
  set(joined ${CMAKE_BINARY_DIR}/embedded/${symbol}.json)
  file(CONFIGURE OUTPUT ${joined} CONTENT "@all@" @ONLY)
  file(RELATIVE_PATH joined ${CMAKE_SOURCE_DIR} ${joined})
  katena_embed(${component} ${symbol} ${joined})
endfunction()
