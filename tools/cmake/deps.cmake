# Libraries that come from the distribution.
find_package(PkgConfig REQUIRED)
find_package(Threads REQUIRED)
find_package(Python3 REQUIRED COMPONENTS Interpreter)

# sluice_library(NAME SHARED ARCHIVES): the target Lib::NAME. It links the files SHARED, or the archives named ARCHIVES if the
# program's property SLUICE_STATIC is set and its SLUICE_SHARED does not list NAME. So the programs of the packages are only linked again.
function(sluice_library name shared archives)
  list(TRANSFORM archives REPLACE "^(m|dl|rt|pthread|atomic|stdc\\+\\+)$" "-l\\1") # these come with the C library and the compiler
  list(TRANSFORM archives REPLACE "^([^-].*)$" "-l:lib\\1.a")
  set(static "$<AND:$<BOOL:$<TARGET_PROPERTY:SLUICE_STATIC>>,$<NOT:$<IN_LIST:${name},$<TARGET_PROPERTY:SLUICE_SHARED>>>>")
  list(TRANSFORM archives REPLACE ".+" "$<${static}:\\0>")
  list(TRANSFORM shared REPLACE ".+" "$<$<NOT:${static}>:\\0>")
  add_library(Lib::${name} INTERFACE IMPORTED)
  target_link_libraries(Lib::${name} INTERFACE ${archives} ${shared})
endfunction()

# sluice_module(NAME MODULE): the same for a module of pkg-config.
function(sluice_module name module)
  pkg_check_modules(${name} REQUIRED ${module})
  sluice_library(${name} "${${name}_LINK_LIBRARIES}" "${${name}_STATIC_LIBRARIES}")
  target_include_directories(Lib::${name} INTERFACE ${${name}_INCLUDE_DIRS})
  target_compile_options(Lib::${name} INTERFACE ${${name}_CFLAGS_OTHER})
  target_link_directories(Lib::${name} INTERFACE $<$<BOOL:$<TARGET_PROPERTY:SLUICE_STATIC>>:${${name}_STATIC_LIBRARY_DIRS}>)
endfunction()

sluice_module(ZLIB zlib)
sluice_module(ZSTD libzstd)
sluice_module(LZ4 liblz4)
sluice_module(SSL openssl>=3.0)
sluice_module(RE2 re2)
sluice_module(XXHASH libxxhash)
find_path(CURL_HEADERS curl/curl.h REQUIRED) # libcurl4-openssl-dev; the library is loaded at run time (engine/http/client.h)
find_path(EXPAT_HEADERS expat.h REQUIRED) # libexpat1-dev; likewise (engine/bucket/xml.c)
find_library(SNAPPY_LIB snappy REQUIRED)
sluice_library(SNAPPY ${SNAPPY_LIB} snappy)
if(SLUICE_JEMALLOC AND NOT SLUICE_SANITIZE)
  sluice_module(JEMALLOC jemalloc)
endif()

# Libraries that the broker can do without.
# sluice_optional(NAME FOUND HEADER PACKAGE): without the library, configuring fails if SLUICE_REQUIRE names it. Otherwise the
# target missing-NAME fails and names the package: targets that cannot be built depend on it, so that none succeeds by doing nothing.
function(sluice_optional name found header package)
  # Ninja repeats this glob before each build, and configures again when the library has been installed or removed.
  list(TRANSFORM CMAKE_C_IMPLICIT_INCLUDE_DIRECTORIES APPEND /${header} OUTPUT_VARIABLE places)
  file(GLOB watched CONFIGURE_DEPENDS ${places})
  if(found)
    return()
  endif()
  set(text "${name} was not found: install the package ${package}")
  if(name IN_LIST SLUICE_REQUIRE)
    message(FATAL_ERROR ${text})
  endif()
  add_custom_target(missing-${name} COMMAND ${CMAKE_COMMAND} -E echo ${text} COMMAND ${CMAKE_COMMAND} -E false VERBATIM)
endfunction()

foreach(name URING_FOUND CMOCKA_FOUND) # pkg_check_modules would not notice that they were removed
  unset(${name} CACHE)
endforeach()
pkg_check_modules(URING liburing>=2.3)
if(URING_FOUND)
  sluice_module(URING liburing)
endif()
sluice_optional(liburing "${URING_FOUND}" liburing/*.h liburing-dev)
pkg_check_modules(CMOCKA IMPORTED_TARGET cmocka)
if(CMOCKA_FOUND AND CMOCKA_VERSION VERSION_GREATER_EQUAL 2) # cmocka 1 lacks the successors of assert_in_range
  target_compile_definitions(PkgConfig::CMOCKA INTERFACE CMOCKA_DISABLE_DEPRECATION_WARNINGS)
endif()
sluice_optional(cmocka "${CMOCKA_FOUND}" cmocka.h libcmocka-dev)
if(SLUICE_BENCH)
  find_package(benchmark QUIET)
  sluice_optional(benchmark "${benchmark_FOUND}" benchmark/benchmark.h libbenchmark-dev)
endif()
unset(ZOOKEEPER_LIB CACHE)
if(SLUICE_ZOOKEEPER)
  find_library(ZOOKEEPER_LIB zookeeper_st)
endif()
sluice_optional(zookeeper "${ZOOKEEPER_LIB}" zookeeper/zookeeper.h libzookeeper-st-dev)
if(ZOOKEEPER_LIB)
  sluice_library(ZOOKEEPER ${ZOOKEEPER_LIB} "zookeeper_st;m")
endif()

# For sluice-decode.
foreach(name PROTOBUF_FOUND PROTOBUF_PARSER)
  unset(${name} CACHE)
endforeach()
pkg_check_modules(PROTOBUF QUIET protobuf>=3.12)
find_path(PROTOBUF_PARSER google/protobuf/compiler/parser.h HINTS ${PROTOBUF_INCLUDEDIR}) # its code is in libprotobuf
if(PROTOBUF_FOUND AND PROTOBUF_PARSER)
  set(DECODER_FOUND ON)
  sluice_library(PROTOBUF "${PROTOBUF_LINK_LIBRARIES}" "protobuf;z")
  target_include_directories(Lib::PROTOBUF INTERFACE ${PROTOBUF_INCLUDE_DIRS})
endif()
sluice_optional(protobuf "${PROTOBUF_PARSER}" google/protobuf/compiler/parser.h libprotoc-dev)
