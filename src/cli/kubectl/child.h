// kubectl as a child process. It does all access to Kubernetes, so every kubeconfig works that works for it.
//
// The child ends with this object, and with this process however that ends. It outlives an exec, and Ctrl-C
// does not reach it: psql and the verbs that cancel their work still need it then.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "cli/kubectl/words.h"
#include "lib/base/descriptor.h"

namespace pgherd::kubectl {

class Child {
  public:
    static Result<std::unique_ptr<Child>> start(const KubectlOptions& options,
                                                std::vector<std::string> words);
    Child(int pid, Descriptor output, Descriptor errors)
        : pid_(pid), output_(std::move(output)), errors_(std::move(errors)) {}
    Child(const Child&) = delete;
    Child& operator=(const Child&) = delete;
    ~Child();

    // Waits for the first line of its output. If it ends without one, the error has its complaint.
    Result<std::string> first_line();
    bool running() const;
    // The last line of its standard error; empty if there is none.
    std::string complaint() const;

  private:
    int pid_;
    Descriptor output_;  // files, because nobody would read a pipe after an exec
    Descriptor errors_;
};

// The path by which this process opens a descriptor's file again.
std::string path_of(const Descriptor& file);

}  // namespace pgherd::kubectl
