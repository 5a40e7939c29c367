// The one main() of pgherd.
#include <string>
#include <vector>

#include "cli/main/app.h"
#include "lib/base/uncaught.h"

int main(int argc, char** argv) {
    pgherd::report_uncaught_exceptions();
    return pgherd::app::run(std::vector<std::string>(argv, argv + argc));
}
