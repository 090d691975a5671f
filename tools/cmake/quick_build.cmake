# SLUICE_QUICK_BUILD: optimising is half of the time that compiling takes, and most code runs too rarely to gain from it.
# What is not named here keeps -O2: storage, replication, the quorum, produce, fetch, groups, transactions, the client, the load generator.

# sluice_optimise(LEVEL PATTERN...): the sources whose path begins with a pattern. A later call overrides an earlier one.
file(GLOB_RECURSE all_sources RELATIVE ${CMAKE_SOURCE_DIR} engine/*.c engine/*.cc net/*.c tools/*.c tests/*.c)
function(sluice_optimise level)
  foreach(pattern ${ARGN})
    set(files ${all_sources})
    list(FILTER files INCLUDE REGEX "^${pattern}")
    if(NOT files)
      message(FATAL_ERROR "no source matches ${pattern}: update tools/cmake/quick_build.cmake")
    endif()
    list(TRANSFORM files PREPEND ${CMAKE_SOURCE_DIR}/)
    set_property(SOURCE ${files} DIRECTORY engine net tools tests PROPERTY COMPILE_OPTIONS -O${level})
  endforeach()
endfunction()

# Runs at startup, or when somebody asks. This saves two fifths.
sluice_optimise(g tools/access/ tools/broker/ tools/checkup/ tools/cli/ tools/console/ tools/registry/ tools/sluice/ tools/sluiced/
                tools/zookeeper/
  "engine/.*_re2\\.cc" "engine/config/config_(checks|env|file|legacy|listeners|print|providers|resource|un)"
  "engine/auth/(jks|keystore|pem|pkcs12|truststore)" "tools/mirror/(acls|compare|cut|findings|move|promot|report|status|topics)"
  "net/api/[0-9_]+(describe|create|delete)_" "net/api/.*(acls|configs|token|quotas|credentials|reassignments)"
  tests/unit/ tests/rig/)
# Runs for each change of the metadata, or for each record that a command reads or writes. This saves a quarter.
sluice_optimise(1 "engine/meta/(control|node|standalone|tier)/" "engine/meta/(alter|bootstrap|capacity|features|topics|tokens|users)"
  engine/coord/streams/ "tools/(schema|sluice-decode)/" "tools/cli/(format|lines|out|commands/(consume|copy|produce))\\.c" tests/sim/)
# Kafka's load generators.
sluice_optimise(2 "tools/cli/compat/(producer|perf_buffer|.*_perf)\\.c")

# All messages but those of Produce and Fetch.
get_target_property(codecs sluice_proto SOURCES)
list(FILTER codecs INCLUDE REGEX "/(codec_[0-9]+|reflect)\\.c$")
set_property(SOURCE ${codecs} DIRECTORY proto PROPERTY COMPILE_OPTIONS -Og)
