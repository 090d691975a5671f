sluice_room(client ${CMAKE_CURRENT_SOURCE_DIR} sluice_io sluice_proto sluice_auth)
