# bench/load: the load generator behind `sluice bench`.
sluice_room(load ${CMAKE_CURRENT_SOURCE_DIR}/load sluice_client sluice_log m)
file(GLOB workloads CONFIGURE_DEPENDS workloads/*)
list(FILTER workloads EXCLUDE REGEX "\\.md$")
add_custom_command(OUTPUT workloads.c COMMAND ${Python3_EXECUTABLE} ${CMAKE_SOURCE_DIR}/tools/codegen/workloads.py workloads.c ${workloads}
                   DEPENDS ${CMAKE_SOURCE_DIR}/tools/codegen/workloads.py ${workloads} VERBATIM)
target_sources(sluice_load PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/workloads.c)
# bench/pipe: the bare pipe that broker figures are quoted against.
add_executable(sluice-pipe ${CMAKE_CURRENT_SOURCE_DIR}/pipe/main.c)
set_target_properties(sluice-pipe PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
target_link_libraries(sluice-pipe PRIVATE sluice_io)
# bench/commit: one synced write over io_uring and over threads.
add_executable(sluice-commit ${CMAKE_CURRENT_SOURCE_DIR}/commit/main.c)
set_target_properties(sluice-commit PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
target_link_libraries(sluice-commit PRIVATE sluice_io)

# bench/micro/*.cc: one google-benchmark program (a C++ harness over the C rooms).
if(SLUICE_BENCH AND benchmark_FOUND)
  file(GLOB micro CONFIGURE_DEPENDS micro/*.cc)
  add_executable(sluice-micro ${micro} ${CMAKE_SOURCE_DIR}/tests/rig/log_check.c)
  set_target_properties(sluice-micro PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
  target_link_libraries(sluice-micro PRIVATE sluice_net sluice_load benchmark::benchmark)
elseif(SLUICE_BENCH)
  add_custom_target(sluice-micro)
  add_dependencies(sluice-micro missing-benchmark)
endif()
