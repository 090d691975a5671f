# `cmake --install`, and what tools/package makes of it: the component Unspecified with the programs of the component deb or tarball.
include(GNUInstallDirs)
set(P ${CMAKE_SOURCE_DIR}/packaging)
set(OUT ${CMAKE_BINARY_DIR}/packaging)

# Pages and completions are printed by the program itself.
foreach(shell bash zsh fish)
  list(APPEND PRINTED ${OUT}/completion.${shell})
  add_custom_command(OUTPUT ${OUT}/completion.${shell} DEPENDS sluice VERBATIM
                     COMMAND sluice completion ${shell} > ${OUT}/completion.${shell})
endforeach()
add_custom_command(OUTPUT ${OUT}/sluice.1 DEPENDS sluice COMMAND sluice docs man > ${OUT}/sluice.1 VERBATIM)
add_custom_target(printed ALL DEPENDS ${PRINTED} ${OUT}/sluice.1)

install(TARGETS sluice sluiced RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT programs)
foreach(package deb tarball)
  install(TARGETS sluice-${package} sluiced-${package} RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT ${package} EXCLUDE_FROM_ALL)
endforeach()
# Kafka's tool names, in a directory of their own: in bin they would collide with those of a Kafka installation.
file(STRINGS ${P}/image/kafka-tools KAFKA_TOOLS)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${P}/image/kafka-tools)
file(MAKE_DIRECTORY ${OUT}/kafka-tools)
foreach(tool ${KAFKA_TOOLS})
  foreach(link ${tool} ${tool}.sh)
    file(CREATE_LINK ../../../${CMAKE_INSTALL_BINDIR}/sluice ${OUT}/kafka-tools/${link} SYMBOLIC)
  endforeach()
endforeach()
install(DIRECTORY ${OUT}/kafka-tools/ DESTINATION lib/sluice/bin)
install(FILES ${OUT}/sluice.1 DESTINATION ${CMAKE_INSTALL_MANDIR}/man1)
install(FILES ${OUT}/completion.bash DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions RENAME sluice)
install(FILES ${OUT}/completion.zsh DESTINATION ${CMAKE_INSTALL_DATADIR}/zsh/vendor-completions RENAME _sluice)
install(FILES ${OUT}/completion.fish DESTINATION ${CMAKE_INSTALL_DATADIR}/fish/vendor_completions.d RENAME sluice.fish)
install(FILES ${P}/systemd/sysusers.conf DESTINATION lib/sysusers.d RENAME sluice.conf)
# What names paths is made at the installation, whose prefix may be another one than the build's. Settings lie below it, but for
# /usr, whose are in /etc; those that somebody may have changed are left alone.
install(CODE "
  set(PROJECT_VERSION ${PROJECT_VERSION})
  set(PREFIX \"\${CMAKE_INSTALL_PREFIX}\")
  set(SETTINGS \"\${PREFIX}/etc/sluice\")
  if(PREFIX STREQUAL /usr)
    set(SETTINGS /etc/sluice)
  endif()
  configure_file(${P}/systemd/sluice.service ${OUT}/sluice.service @ONLY)
  configure_file(${P}/sluiced.8 ${OUT}/sluiced.8 @ONLY)
  file(INSTALL ${OUT}/sluice.service DESTINATION \"\${PREFIX}/lib/systemd/system\")
  file(INSTALL ${OUT}/sluiced.8 DESTINATION \"\${PREFIX}/${CMAKE_INSTALL_MANDIR}/man8\")
  if(NOT EXISTS \"\$ENV{DESTDIR}\${SETTINGS}/server.properties\")
    file(INSTALL ${P}/server.properties DESTINATION \"\${SETTINGS}\")
  endif()")
# It may hold passwords; postinst gives it to the service's group.
install(CODE "file(CHMOD \$ENV{DESTDIR}/etc/sluice/server.properties PERMISSIONS OWNER_READ OWNER_WRITE GROUP_READ)"
        COMPONENT deb EXCLUDE_FROM_ALL)
install(FILES README.md LICENSE DESTINATION ${CMAKE_INSTALL_DOCDIR})
install(DIRECTORY docs/ DESTINATION ${CMAKE_INSTALL_DOCDIR}/docs)

set(CPACK_PACKAGE_NAME sluice)
set(CPACK_PACKAGE_VENDOR Sluice)
set(CPACK_PACKAGE_CONTACT "Sluice <sluice@localhost>")
set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "Message broker for Kafka's protocol")
set(CPACK_PACKAGE_DESCRIPTION "Kafka's clients work with it as they are. It acknowledges a record only when it is on disk,
 and needs neither a JVM nor a formatting step. The command line sluice works with any Kafka cluster.")
set(CPACK_STRIP_FILES ON)
set(CPACK_SET_DESTDIR ON)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_SECTION net)
set(CPACK_INSTALL_CMAKE_PROJECTS "${CMAKE_BINARY_DIR};sluice;Unspecified;/;${CMAKE_BINARY_DIR};sluice;deb;/")
set(CPACK_DEBIAN_PACKAGE_RECOMMENDS "ca-certificates")
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)
set(CPACK_DEBIAN_PACKAGE_CONTROL_EXTRA
    "${P}/debian/postinst;${P}/debian/prerm;${P}/debian/postrm;${P}/debian/conffiles")
include(CPack)
