// Tells when one of some files has changed: passwords, certificates, mounted Secrets.
//
// The files' directories are watched, because files are usually replaced: a mounted Secret changes by one
// link in its directory. Behind a link, the directory of its target is watched, too. Files that change
// together are reported once.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "lib/eventloop/file_events.h"

namespace pgherd {

class WatchedFiles {
  public:
    WatchedFiles(EventLoop& loop, Then changed) : loop_(loop), changed_(std::move(changed)) {}
    WatchedFiles(const WatchedFiles&) = delete;
    WatchedFiles& operator=(const WatchedFiles&) = delete;
    // These files from now on. Empty names are left out. Gives whether they are others than before: what was
    // read of them earlier may be old by now, and nobody would tell.
    bool watch(std::vector<std::string> files);

  private:
    void look();

    EventLoop& loop_;
    Then changed_;
    std::vector<std::string> files_;
    std::string stamp_;  // of the files as they were last seen
    std::vector<std::unique_ptr<FileEvents>> directories_;
    Timer settled_;
};

}  // namespace pgherd
