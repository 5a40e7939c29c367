#include "supervisor/daemon/api.h"

#include "supervisor/daemon/envelope.h"

namespace pgherd::supervisor {

HttpResponse bad_body(const Error& error, bool data) {
    return error_answer(
        400,
        (data ? "cannot decode data from request body: " : "cannot decode request body: ") + error.message);
}

}  // namespace pgherd::supervisor
