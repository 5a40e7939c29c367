// The file in which an agent keeps its notes (agent/brain/journal.h), so that they outlive it.
//
// A thread of its own writes it. If the disk hangs, notes that do not fit into the queue are missing, and
// nobody waits.
#pragma once

#include <string>

#include "lib/eventloop/worker.h"

namespace pgherd::app {

class NotesFile {
  public:
    NotesFile(EventLoop& loop, std::string path) : path_(std::move(path)), worker_(loop, "notes") {}
    // What is there; nothing, if it cannot be read.
    std::string read();
    void append(const std::string& line);

  private:
    std::string path_;
    Worker worker_;
};

}  // namespace pgherd::app
