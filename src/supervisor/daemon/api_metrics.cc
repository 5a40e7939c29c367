// GET /v1/metrics: Prometheus' text format, one family after the other, each with one head.
#include "lib/metrics/exposition.h"
#include "supervisor/daemon/api.h"
#include "supervisor/daemon/checks.h"
#include "supervisor/daemon/services.h"
#include "supervisor/logs/hub.h"

namespace pgherd::supervisor {
namespace {

void write_services(Exposition& out, const supervise::Plan& plan, const Services& services) {
    out.family("pebble_service_active");
    for (const auto& [name, service] : plan.services) {
        const Services::Entry* entry = services.find(name);
        out.sample(entry && entry->current == "active" ? 1 : 0, {{"service", name}});
    }
    out.family("pebble_service_start_count");
    for (const auto& [name, entry] : services.all())
        if (entry.machine.starts() > 0) out.sample(entry.machine.starts(), {{"service", name}});
}

void write_checks(Exposition& out, const Checks& all) {
    using supervise::CheckStatus;
    const auto& checks = all.all();
    out.family("pebble_check_up");
    for (const auto& [name, entry] : checks)
        if (entry.machine.active())
            out.sample(entry.machine.status() == CheckStatus::up ? 1 : 0, {{"check", name}});
    out.family("pebble_check_success_count");
    for (const auto& [name, entry] : checks) out.sample(entry.machine.total_successes(), {{"check", name}});
    out.family("pebble_check_failure_count");
    for (const auto& [name, entry] : checks) out.sample(entry.machine.total_failures(), {{"check", name}});
}

void write_logs(Exposition& out, const LogHub& logs) {
    const LineCounts lost = logs.lost_lines();
    out.family("pgherd_log_lines_lost_total");
    for (const std::string& name : logs.services()) {
        const auto found = lost.find(name);
        out.sample(found == lost.end() ? 0 : found->second, {{"service", name}});
    }
}

}  // namespace

std::vector<Route> metrics_routes(const supervise::Plan& plan, const Services& services, const Checks& checks,
                                  const LogHub& logs) {
    const auto metrics = [&](ApiRequest&) {
        Exposition out;
        write_services(out, plan, services);
        write_checks(out, checks);
        write_logs(out, logs);
        HttpResponse response;
        response.body = out.take();
        response.content_type = "text/plain; charset=utf-8";
        return response;
    };
    return {{"GET", "/v1/metrics", Need::metrics, metrics}};
}

}  // namespace pgherd::supervisor
