// Scope: callbacks that do nothing once their owner is gone.
//
// An object has a Scope as its last member and wraps every callback that it hands out:
// `scope_.bind([this](…) {…})`. After the object is destroyed, calling a wrapped function does nothing. This
// is safe only if the callbacks run on the thread that destroys the object.
#pragma once

#include <memory>
#include <utility>

namespace pgherd {

class Scope {
  public:
    Scope() : token_(std::make_shared<char>()) {}
    Scope(const Scope&) = delete;
    Scope& operator=(const Scope&) = delete;

    template <class Function>
    auto bind(Function function) const {
        return
            [weak = std::weak_ptr<void>(token_), inner = std::move(function)](auto&&... arguments) mutable {
                if (!weak.expired()) inner(std::forward<decltype(arguments)>(arguments)...);
            };
    }

  private:
    std::shared_ptr<void> token_;
};

}  // namespace pgherd
