sluice_compile_quickly()

# sluice_link(PROGRAM STATIC DEPS...). STATIC: with the archives of its libraries. libgcc stays shared: every system has it, and
# its archive needs glibc 2.35.
function(sluice_link name static)
  target_link_libraries(${name} PRIVATE ${ARGN} $<TARGET_NAME_IF_EXISTS:Lib::JEMALLOC>)
  if(static) # snappy and jemalloc are C++
    set_target_properties(${name} PROPERTIES SLUICE_STATIC ON LINKER_LANGUAGE CXX)
    # Unused code of libstdc++ calls arc4random, of glibc 2.36. This linker drops the reference with the code.
    target_link_options(${name} PRIVATE -static-libstdc++ -fuse-ld=bfd -Wl,--gc-sections)
  endif()
endfunction()

# Programs land at the top of the build directory.
# sluice_program(NAME DIR DEPS...)
function(sluice_program name dir)
  file(GLOB_RECURSE srcs CONFIGURE_DEPENDS ${dir}/*.c)
  if(NOT srcs)
    return()
  endif()
  add_executable(${name} ${srcs})
  set_target_properties(${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
  sluice_link(${name} "${SLUICE_STATIC}" ${ARGN})
endfunction()

# sluice_shipped(NAME DIR DEPS...): a program, and the targets NAME-deb and NAME-tarball, which link its objects statically. The
# former, for the Debian package and the RPM, takes OpenSSL from the system, and so gets its security updates.
function(sluice_shipped name dir)
  sluice_program(${name} ${dir} ${ARGN})
  foreach(package deb tarball)
    add_executable(${name}-${package} EXCLUDE_FROM_ALL $<TARGET_OBJECTS:${name}>)
    set_target_properties(${name}-${package} PROPERTIES OUTPUT_NAME ${name} RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/${package})
    sluice_link(${name}-${package} ON ${ARGN})
  endforeach()
  set_target_properties(${name}-deb PROPERTIES SLUICE_SHARED SSL)
endfunction()

# A library of its own, so that a new commit relinks two programs and not every test.
add_custom_target(read-commit BYPRODUCTS commit.c VERBATIM COMMAND ${CMAKE_COMMAND} -DSOURCE=${CMAKE_SOURCE_DIR}
                  -DOUT=${CMAKE_CURRENT_BINARY_DIR}/commit.c -P ${CMAKE_CURRENT_SOURCE_DIR}/cmake/commit.cmake)
add_library(sluice_commit STATIC ${CMAKE_CURRENT_BINARY_DIR}/commit.c)
target_link_libraries(sluice_commit PRIVATE sluice_flags)
sluice_room(broker ${CMAKE_CURRENT_SOURCE_DIR}/broker sluice_net sluice_repl)
sluice_room(zookeeper ${CMAKE_CURRENT_SOURCE_DIR}/zookeeper sluice_meta $<TARGET_NAME_IF_EXISTS:Lib::ZOOKEEPER> m)
# Without ZooKeeper's client, absent.c takes the place of the files that use it.
get_target_property(srcs sluice_zookeeper SOURCES)
if(ZOOKEEPER_LIB)
  list(FILTER srcs EXCLUDE REGEX "/absent\\.c$")
else()
  list(FILTER srcs INCLUDE REGEX "/(absent|unused|znodes|import/(scan|write))\\.c$")
endif()
set_target_properties(sluice_zookeeper PROPERTIES SOURCES "${srcs}")
sluice_shipped(sluiced ${CMAKE_CURRENT_SOURCE_DIR}/sluiced sluice_broker sluice_zookeeper sluice_console sluice_registry_server sluice_commit)
# The commands over a cluster.
sluice_room(cli ${CMAKE_CURRENT_SOURCE_DIR}/cli sluice_mirror sluice_registry_server sluice_console sluice_zookeeper sluice_coord)
sluice_room(access ${CMAKE_CURRENT_SOURCE_DIR}/access sluice_client sluice_shard)
sluice_room(checkup ${CMAKE_CURRENT_SOURCE_DIR}/checkup sluice_client sluice_shard)
sluice_room(console ${CMAKE_CURRENT_SOURCE_DIR}/console sluice_access sluice_checkup sluice_schema_client sluice_httpd sluice_mirror)
sluice_room(mirror ${CMAKE_CURRENT_SOURCE_DIR}/mirror sluice_client)
sluice_room(registry ${CMAKE_CURRENT_SOURCE_DIR}/registry/store sluice_client)
sluice_room(registry_server ${CMAKE_CURRENT_SOURCE_DIR}/registry sluice_registry sluice_schema_client sluice_httpd)
sluice_room(schema_client ${CMAKE_CURRENT_SOURCE_DIR}/schema/client sluice_client)
file(GLOB web CONFIGURE_DEPENDS console/web/*.html console/web/*.css console/web/*.js console/web/*.svg)
add_custom_command(OUTPUT web_files.c COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/codegen/embed.py web_files.c ${web}
                   DEPENDS codegen/embed.py ${web} VERBATIM)
target_sources(sluice_console PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/web_files.c)
# Grows with its subcommands; what it links, the lint part of tools/test waits for.
sluice_shipped(sluice ${CMAKE_CURRENT_SOURCE_DIR}/sluice sluice_load sluice_raft sluice_cli sluice_commit)
sluice_room(schema ${CMAKE_CURRENT_SOURCE_DIR}/schema sluice_schema_client $<TARGET_NAME_IF_EXISTS:Lib::PROTOBUF> m)
target_compile_options(sluice_schema PRIVATE $<$<COMPILE_LANGUAGE:CXX>:-O0 -g0>) # optimising would triple the time to compile
get_target_property(srcs sluice_schema SOURCES)
list(FILTER srcs EXCLUDE REGEX "\\.cc$")
if(DECODER_FOUND)
  # Protobuf's headers are most of each C++ file's cost, so they are read once. UNITY_BUILD would write absolute paths, with which
  # clones share no entry of the compiler cache.
  file(GLOB includes RELATIVE ${CMAKE_SOURCE_DIR} schema/protobuf/*.cc)
  list(TRANSFORM includes REPLACE ".+" "#include \"\\0\"\n")
  list(JOIN includes "" includes)
  file(CONFIGURE OUTPUT schema_protobuf.cc CONTENT "${includes}")
  list(APPEND srcs ${CMAKE_CURRENT_BINARY_DIR}/schema_protobuf.cc)
endif()
set_target_properties(sluice_schema PROPERTIES SOURCES "${srcs}")
# The only program that links the schema parsers and libprotobuf. Sanitized builds have none: its memory limit would stop them.
if(DECODER_FOUND AND NOT SLUICE_SANITIZE)
  sluice_shipped(sluice-decode ${CMAKE_CURRENT_SOURCE_DIR}/sluice-decode sluice_decode_protobuf sluice_schema m)
  sluice_room(decode_protobuf ${CMAKE_CURRENT_SOURCE_DIR}/sluice-decode/protobuf sluice_schema)
  target_compile_options(sluice_decode_protobuf PRIVATE -O0 -g0) # the library does the work
  foreach(package "" -deb -tarball)
    add_dependencies(sluice${package} sluice-decode${package})
  endforeach()
endif()
# The simulator compiles the files that have canaries a second time, with them: in a release build no rule can be broken. Its own
# objects take the place of those in the rooms' archives.
sluice_program(sluice-sim ${CMAKE_SOURCE_DIR}/tests/sim sluice_broker sluice_mirror sluice_registry)
if(TARGET sluice-sim AND NOT SLUICE_SANITIZE MATCHES address)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/engine/base/canary_table.h)
  # log_hit_holds has its canary in a header, and fiber_await_end checks for lost wake-ups.
  execute_process(COMMAND grep -rlE --include=*.c "SL_CANARY|SL_POINT|log_hit_holds|fiber_await_end"
                          engine net tools/broker tools/mirror tools/registry/store
                  WORKING_DIRECTORY ${CMAKE_SOURCE_DIR} OUTPUT_VARIABLE srcs OUTPUT_STRIP_TRAILING_WHITESPACE)
  string(REPLACE "\n" ";" srcs "${srcs}")
  list(SORT srcs)
  list(TRANSFORM srcs PREPEND ${CMAKE_SOURCE_DIR}/)
  target_sources(sluice-sim PRIVATE ${srcs})
  target_compile_definitions(sluice-sim PRIVATE SLUICE_CANARIES=1)
endif()
