# Sluice: a Kafka-protocol broker on io_uring.
# docs/ARCHITECTURE.md lists the modules and which may depend on which.
cmake_minimum_required(VERSION 3.25)
project(sluice VERSION 0.2.0 LANGUAGES C CXX)

set(CMAKE_C_STANDARD 17)
set(CMAKE_C_EXTENSIONS ON)
set(CMAKE_CXX_STANDARD 17)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE RelWithDebInfo)
endif()

set(SLUICE_SANITIZE "" CACHE STRING "Sanitizers, as -fsanitize= takes them: address,undefined or thread")
set(SLUICE_SANITIZE_LEVEL 1 CACHE STRING "Optimisation with sanitizers, as -O takes it")
option(SLUICE_FUZZ "Build the libFuzzer targets (clang)" OFF)
option(SLUICE_WERROR "Compiler warnings are errors; tools/test makes them so in every build" OFF)
option(SLUICE_JEMALLOC "Link jemalloc" ON)
option(SLUICE_ZOOKEEPER "Support zookeeper.connect, if ZooKeeper's C client is installed" ON)
option(SLUICE_STATIC "Link everything but the C library and libgcc into the programs" OFF)
option(SLUICE_BENCH "Build bench/micro (google-benchmark)" ON)
set(SLUICE_REQUIRE "" CACHE STRING "Optional libraries without which configuring fails: cmocka, benchmark, zookeeper")

include(tools/cmake/flags.cmake)
include(tools/cmake/deps.cmake)
include(tools/cmake/rooms.cmake)

set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
enable_testing()

add_subdirectory(engine)
add_subdirectory(proto)
add_subdirectory(net)
add_subdirectory(tools)
add_subdirectory(tests)
add_subdirectory(bench)
include(tools/cmake/install.cmake)
