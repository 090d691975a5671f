# Compiler flags of every target, through one interface library.
add_library(sluice_flags INTERFACE)
target_compile_definitions(sluice_flags INTERFACE _GNU_SOURCE SLUICE_VERSION="${PROJECT_VERSION}")
target_include_directories(sluice_flags INTERFACE ${CMAKE_SOURCE_DIR})
target_compile_options(sluice_flags INTERFACE
  -Wall -Wextra -Wshadow -Wvla -Wno-unused-parameter
  -fno-omit-frame-pointer
  $<$<COMPILE_LANGUAGE:C>:-Wstrict-prototypes -Wmissing-prototypes -Wno-missing-field-initializers>
  $<$<C_COMPILER_ID:GNU>:-Wno-maybe-uninitialized>)
# With sanitizers -O1 compiles in two thirds of the time, and the programs run nearly as fast; their reports need no more than -g1.
if(SLUICE_SANITIZE)
  target_compile_options(sluice_flags INTERFACE -O${SLUICE_SANITIZE_LEVEL} -g1 -fsanitize=${SLUICE_SANITIZE} -fno-sanitize-recover=all)
  target_link_options(sluice_flags INTERFACE -fsanitize=${SLUICE_SANITIZE})
  target_compile_definitions(sluice_flags INTERFACE SLUICE_SANITIZED=1)
  find_program(GOLD ld.gold) # for the many test programs: it takes half the time
  if(GOLD AND NOT SLUICE_FUZZ)
    target_link_options(sluice_flags INTERFACE -fuse-ld=gold)
  endif()
endif()
if(SLUICE_FUZZ)
  target_compile_options(sluice_flags INTERFACE -fsanitize=fuzzer-no-link)
endif()
find_program(CCACHE ccache)
if(CCACHE)
  set(launcher ${CCACHE})
endif()
# A newer compiler's warning must not keep a user from building.
if(SLUICE_WERROR)
  target_compile_options(sluice_flags INTERFACE -Werror)
else()
  list(PREPEND launcher sh ${CMAKE_CURRENT_LIST_DIR}/compile)
endif()
set(CMAKE_C_COMPILER_LAUNCHER ${launcher})
set(CMAKE_CXX_COMPILER_LAUNCHER ${launcher})
