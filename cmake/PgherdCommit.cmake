# cmake -DSOURCE=DIR -DHEADER=FILE -P PgherdCommit.cmake: writes the commit of the sources in DIR into the header, as PGHERD_COMMIT.
#
# Every build runs this. The header is written only when its text changes, so that nothing is compiled without need.
cmake_minimum_required(VERSION 3.25)

# `git archive` puts the hash here (.gitattributes).
set(hash "$Format:%H$")
set(dirty "")

# Without this test, sources that were unpacked inside of another repository would get the commit of that one.
if(EXISTS "${SOURCE}/.git")
  # Root may build the checkout of another user. It runs that user's build files, so it can trust the repository as well. Without
  # optional locks git leaves the index alone, which would belong to root afterwards.
  file(REAL_PATH "${SOURCE}" checkout)
  set(git git -c "safe.directory=${checkout}" --no-optional-locks -C "${checkout}")
  execute_process(COMMAND ${git} rev-parse --verify HEAD OUTPUT_VARIABLE hash OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
  execute_process(COMMAND ${git} status --porcelain --untracked-files=no OUTPUT_VARIABLE changed ERROR_QUIET)
  # The build finds its sources by patterns, so a file that git does not track yet can be part of the program.
  execute_process(COMMAND ${git} ls-files --others --exclude-standard -- src sim OUTPUT_VARIABLE added ERROR_QUIET)
  if(NOT "${changed}${added}" STREQUAL "")
    set(dirty "-dirty")
  endif()
endif()

# Always seven digits: git's own abbreviation differs from clone to clone.
if(hash MATCHES "^[0-9a-f]+$")
  string(SUBSTRING "${hash}" 0 7 commit)
  string(APPEND commit "${dirty}")
else()
  set(commit unknown)
endif()
file(CONFIGURE OUTPUT "${HEADER}" CONTENT "#define PGHERD_COMMIT \"${commit}\"\n")
