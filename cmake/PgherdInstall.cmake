# What `cmake --install` installs. The Debian package is made of the same (deploy/debian/rules).
#
# The program is stripped, whoever asks.
install(CODE "set(CMAKE_INSTALL_DO_STRIP ON)")

if(CMAKE_CROSSCOMPILING)
  # This machine cannot run it to get the man pages.
  install(TARGETS pgherd DESTINATION bin)
else()
  set(generated ${CMAKE_BINARY_DIR}/installed/files)
  add_custom_command(OUTPUT ${generated}/share/man/man1/pgherd.1
    COMMAND ${CMAKE_COMMAND} -E rm -rf ${generated}
    COMMAND pgherd_shared installed-files ${generated}
    DEPENDS pgherd_shared COMMENT "Writing the man pages, the completion scripts and the unit" VERBATIM)
  add_custom_target(pgherd_installed ALL DEPENDS ${generated}/share/man/man1/pgherd.1)
  install(TARGETS pgherd_shared DESTINATION bin)
  install(DIRECTORY ${generated}/share/man/man1/ DESTINATION share/man/man1)
  install(FILES ${generated}/share/man/man1/pgherd-ctl.1 DESTINATION share/man/man1 RENAME kubectl-pgherd.1)
  foreach(file lib/systemd/system/pgherd.service share/bash-completion/completions/pgherd share/fish/vendor_completions.d/pgherd.fish
               share/zsh/site-functions/_pgherd share/pgherd/sandbox.conf)
    get_filename_component(folder ${file} DIRECTORY)
    install(FILES ${generated}/${file} DESTINATION ${folder})
  endforeach()
endif()

# kubectl finds its plugins by their names.
file(CREATE_LINK pgherd ${CMAKE_BINARY_DIR}/kubectl-pgherd SYMBOLIC)
install(FILES ${CMAKE_BINARY_DIR}/kubectl-pgherd DESTINATION bin)

install(FILES docs/cluster.schema.json DESTINATION share/pgherd)
install(DIRECTORY deploy/monitoring DESTINATION share/pgherd)
install(FILES README.md CHANGELOG.md deploy/debian/copyright DESTINATION share/doc/pgherd)
install(DIRECTORY docs examples DESTINATION share/doc/pgherd)
