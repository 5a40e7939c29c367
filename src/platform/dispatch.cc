// The charm's `dispatch`.
#include "platform/charm_hooks/dispatch.h"

#include <string>
#include <vector>

#include "lib/base/uncaught.h"

int main(int argc, char** argv) {
    pgherd::report_uncaught_exceptions();
    return pgherd::juju::dispatch_main(std::vector<std::string>(argv + 1, argv + argc));
}
