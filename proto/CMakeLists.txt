# The definitions become C in the build tree: include "proto/gen/<message>.h" or "proto/gen/all.h".
sluice_compile_quickly()
set(KP_GEN ${CMAKE_BINARY_DIR}/gen/proto/gen)
set(KP_TOOL ${CMAKE_SOURCE_DIR}/tools/codegen)
file(GLOB kp_defs CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/defs/*.def)
set(kp_deps ${kp_defs} ${KP_TOOL}/protogen.py ${KP_TOOL}/kpdef.py ${KP_TOOL}/emit_c.py ${KP_TOOL}/emit_doc.py)
# The names of the generated files depend on the definitions: ask again when one changes.
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${KP_TOOL}/protogen.py)
execute_process(
  COMMAND ${Python3_EXECUTABLE} ${KP_TOOL}/protogen.py ${CMAKE_CURRENT_SOURCE_DIR}/defs --list
  OUTPUT_VARIABLE kp_names OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
string(REPLACE "\n" ";" kp_names "${kp_names}")
list(TRANSFORM kp_names PREPEND ${KP_GEN}/ OUTPUT_VARIABLE kp_files)
set(kp_sources ${kp_files})
list(FILTER kp_sources INCLUDE REGEX "\\.c$")

# Unchanged files keep their time, so one definition recompiles one part: the stamp is the output.
add_custom_command(
  OUTPUT ${KP_GEN}/stamp
  BYPRODUCTS ${kp_files}
  COMMAND ${Python3_EXECUTABLE} ${KP_TOOL}/protogen.py ${CMAKE_CURRENT_SOURCE_DIR}/defs --out ${KP_GEN}
  COMMAND ${CMAKE_COMMAND} -E touch ${KP_GEN}/stamp
  DEPENDS ${kp_deps}
  COMMENT "Generating the protocol"
  VERBATIM)

sluice_room(proto ${CMAKE_CURRENT_SOURCE_DIR} sluice_base)
target_sources(sluice_proto PRIVATE ${kp_sources} ${KP_GEN}/stamp)
target_include_directories(sluice_proto PUBLIC ${CMAKE_BINARY_DIR}/gen)

# Writes and checks images for tests/clients/protocheck.
add_executable(proto-roundtrip EXCLUDE_FROM_ALL ${CMAKE_SOURCE_DIR}/tests/clients/protocheck/roundtrip.c)
target_link_libraries(proto-roundtrip PRIVATE sluice_proto)

add_test(NAME unit_proto_test_kpdef COMMAND ${Python3_EXECUTABLE} ${CMAKE_SOURCE_DIR}/tests/unit/proto/test_kpdef.py)
add_test(NAME lint_protocol_md COMMAND ${CMAKE_SOURCE_DIR}/tests/lint/protocol_md)
