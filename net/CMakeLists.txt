sluice_room(httpd ${CMAKE_CURRENT_SOURCE_DIR}/httpd sluice_io Lib::SSL)
sluice_compile_quickly()
sluice_room(net ${CMAKE_CURRENT_SOURCE_DIR} Lib::SSL sluice_httpd sluice_meta sluice_coord sluice_shard sluice_proto)
