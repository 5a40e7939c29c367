#include "lib/base/oom_score.h"

#include <fcntl.h>

#include "lib/base/descriptor.h"
#include "lib/base/environment.h"
#include "lib/base/files.h"

namespace pgherd {

void give_up_oom_protection() {
    Environment environment = current_environment();
    environment.try_emplace(kOomValueVariable, "0");
    const Descriptor file(::open(environment[kOomFileVariable].c_str(), O_WRONLY | O_CLOEXEC));
    if (file) write_all(file.get(), environment[kOomValueVariable]);
}

}  // namespace pgherd
