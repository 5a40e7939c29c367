// Done<T>: the function that gets the result of a port's asynchronous call. It is called exactly once, from
// the event loop and never from inside that call; it is not called any more when the port has been destroyed.
#pragma once

#include <functional>

#include "lib/base/result.h"

namespace pgherd {

template <class T>
using Done = std::move_only_function<void(Result<T>)>;
using Then = std::move_only_function<void()>;

}  // namespace pgherd
