#include "supervisor/daemon/probe.h"

#include <csignal>

#include <boost/asio/posix/stream_descriptor.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <fmt/format.h>

#include "lib/base/command_words.h"
#include "lib/base/scope.h"
#include "lib/base/text.h"
#include "lib/eventloop/no_throw.h"
#include "lib/eventloop/resolve.h"
#include "lib/eventloop/spawn.h"
#include "lib/http/client.h"
#include "lib/http/url.h"
#include "lib/process/pipe.h"
#include "supervisor/plan/texts.h"

namespace pgherd::supervisor {

namespace asio = boost::asio;
using namespace supervise;

namespace {

constexpr std::size_t kLines = 5;  // of a body or an output, told in the error
constexpr std::size_t kKeptOutput = 4096;
constexpr int kMaxRedirects = 10;
// The HTTP client gets a later deadline than the probe, whose message is clearer.
constexpr auto kLater = std::chrono::milliseconds(200);

std::string timed_out(const Check& check) {
    return fmt::format("check timed out after {}", duration_text(check.effective_timeout()));
}

// "; <the first or last lines>", blank ones left out.
std::string excerpt(std::string_view text, bool last) {
    std::vector<std::string> lines;
    for (const std::string& line : split(text, '\n'))
        if (!trim(line).empty()) lines.emplace_back(trim(line));
    if (lines.empty()) return {};
    if (lines.size() > kLines) {
        if (last)
            lines.erase(lines.begin(), lines.end() - static_cast<std::ptrdiff_t>(kLines));
        else
            lines.resize(kLines);
    }
    return "; " + join(lines, "\n");
}

class HttpProbe final : public Probe {
  public:
    HttpProbe(const Runtime& runtime, HttpClient& http, const Check& check, ProbeDone done)
        : runtime_(runtime), http_(http), check_(check), done_(std::move(done)) {
        for (const auto& [name, value] : check_.http->headers) headers_.emplace_back(name, value);
        timer_ = runtime_.clock().call_at(runtime_.clock().now() + check_.effective_timeout(),
                                          [this] { finish(timed_out(check_)); });
        get(check_.http->url, 0);
    }

  private:
    void get(std::string url, int redirects) {
        HttpHeaders headers = take_login(url);
        headers.insert(headers.end(), headers_.begin(), headers_.end());
        http_.request("GET", url, std::move(headers), "",
                      runtime_.clock().now() + check_.effective_timeout() + kLater,
                      scope_.bind([this, url, redirects](Result<HttpClientResponse> response) {
                          answered(url, redirects, std::move(response));
                      }));
    }
    void answered(const std::string& url, int redirects, Result<HttpClientResponse> response) {
        if (!response) return finish(response.error().message);
        if (response->status >= 200 && response->status < 300) return finish(std::nullopt);
        const auto location = response->headers.find("location");
        const bool redirect = response->status >= 301 && response->status <= 308 && response->status != 304 &&
                              response->status != 305 && response->status != 306;
        if (redirect && location != response->headers.end()) {
            if (redirects == kMaxRedirects) return finish("stopped after 10 redirects");
            return get(absolute(url, location->second), redirects + 1);
        }
        finish(fmt::format("non-2xx status code {}{}", response->status,
                           excerpt(std::string_view(response->body).substr(0, kKeptOutput), false)));
    }
    static std::string absolute(const std::string& base, const std::string& location) {
        if (location.find("://") != std::string::npos) return location;
        const std::size_t host = base.find("://");
        const std::size_t path = host == std::string::npos ? std::string::npos : base.find('/', host + 3);
        const std::string origin = base.substr(0, path);
        if (location.starts_with("//")) return base.substr(0, host + 1) + location;
        if (location.starts_with('/') || path == std::string::npos)
            return origin + (location.starts_with('/') ? "" : "/") + location;
        return base.substr(0, base.substr(0, base.find_first_of("?#")).rfind('/') + 1) + location;
    }
    void finish(std::optional<std::string> error) {
        timer_.reset();
        if (const ProbeDone done = std::exchange(done_, {})) done(std::move(error));
    }

    const Runtime& runtime_;
    HttpClient& http_;
    Check check_;
    ProbeDone done_;
    HttpHeaders headers_;
    Timer timer_;
    Scope scope_;
};

class TcpProbe final : public Probe {
  public:
    TcpProbe(const Runtime& runtime, const Check& check, ProbeDone done)
        : state_(std::make_shared<State>(runtime)) {
        state_->done = std::move(done);
        const std::string host = check.tcp->host.empty() ? "localhost" : check.tcp->host;
        const Instant deadline = runtime.clock().now() + check.effective_timeout();
        state_->timer = runtime.clock().call_at(
            deadline, [state = state_.get(), text = timed_out(check)] { state->finish(text); });
        spawn(runtime.loop, connect(state_, host, static_cast<std::uint16_t>(check.tcp->port), deadline));
    }
    ~TcpProbe() override {
        state_->done = {};
        state_->end();
    }

  private:
    struct State {
        explicit State(const Runtime& runtime) : socket(runtime.loop.context()) {}
        void end() {
            timer.reset();
            boost::system::error_code ignored;
            socket.close(ignored);
        }
        void finish(std::optional<std::string> error) {
            const ProbeDone told = std::exchange(done, {});
            end();
            if (told) told(std::move(error));
        }
        asio::ip::tcp::socket socket;
        Timer timer;
        ProbeDone done;
    };
    static asio::awaitable<void> connect(std::shared_ptr<State> state, std::string host, std::uint16_t port,
                                         Instant deadline) {
        const auto addresses = co_await resolve(host, port, deadline);
        if (!state->done) co_return;
        if (!addresses)
            co_return state->finish(fmt::format("cannot connect to {}: {}", host, addresses.error().message));
        std::string error = fmt::format("{} has no address", host);
        for (const auto& address : *addresses) {
            const auto [code] = co_await state->socket.async_connect(address, kNoThrow);
            if (!state->done) co_return;
            if (!code) co_return state->finish(std::nullopt);
            error = fmt::format("cannot connect to {}: {}",
                                to_string(Endpoint{address.address().to_string(), port}),
                                to_lower(code.message()));
            boost::system::error_code ignored;
            state->socket.close(ignored);
        }
        state->finish(error);
    }
    std::shared_ptr<State> state_;
};

class ExecProbe final : public Probe {
  public:
    ExecProbe(const Runtime& runtime, const Check& check, ProbeDone done)
        : runtime_(runtime), state_(std::make_shared<State>(runtime)), done_(std::move(done)) {
        timer_ = runtime_.clock().call_at(runtime_.clock().now() + check.effective_timeout(), [this, check] {
            kill();
            finish(timed_out(check));
        });
        if (const Status started = start(check); !started)
            runtime_.clock().post(scope_.bind([this, why = started.error().message] { finish(why); }));
    }
    ~ExecProbe() override {
        kill();
        boost::system::error_code ignored;
        state_->output.close(ignored);
    }

  private:
    struct State {
        explicit State(const Runtime& runtime) : output(runtime.loop.context()) {}
        asio::posix::stream_descriptor output;
        std::string kept;
    };

    Status start(const Check& check) {
        const ExecCheck& exec = *check.exec;
        PGHERD_TRY(ProcessOptions options, process_options(exec));
        PGHERD_TRY(Pipe pipe, make_pipe(OurEnd::reads));
        options.standard_output = options.standard_error = pipe.childs.get();
        PGHERD_TRY(pid_, runtime_.processes.start(options, scope_.bind([this](int code) { exited(code); })));
        state_->output.assign(pipe.ours.release());
        spawn(runtime_.loop, read(state_));
        return {};
    }

    Result<ProcessOptions> process_options(const ExecCheck& exec) const {
        ProcessOptions options;
        PGHERD_TRY(options.command, split_command(exec.command));
        UserGroup owner = exec.owner;
        options.working_dir = exec.working_dir;
        options.environment = runtime_.environment;
        if (const auto context = runtime_.plan.services.find(exec.service_context);
            context != runtime_.plan.services.end()) {
            const UserGroup inherited = effective_owner(runtime_.plan, context->second);
            options.environment = runtime_.environment_of(context->second);
            if (!owner.user_id && owner.user.empty())
                owner.user_id = inherited.user_id, owner.user = inherited.user;
            if (!owner.group_id && owner.group.empty())
                owner.group_id = inherited.group_id, owner.group = inherited.group;
            if (options.working_dir.empty()) options.working_dir = context->second.working_dir;
        }
        for (const auto& [name, value] : exec.environment) options.environment.insert_or_assign(name, value);
        PGHERD_TRY(options.user, resolve_user(owner.user_id, owner.user, owner.group_id, owner.group));
        return options;
    }

    static asio::awaitable<void> read(std::shared_ptr<State> state) {
        std::string piece(1024, '\0');
        while (true) {
            const auto [error, count] = co_await state->output.async_read_some(asio::buffer(piece), kNoThrow);
            if (error) co_return;
            state->kept.append(piece, 0, count);
            if (state->kept.size() > kKeptOutput) state->kept.erase(0, state->kept.size() - kKeptOutput);
        }
    }

    void exited(int code) {
        pid_ = 0;
        if (code == 0) return finish(std::nullopt);
        // The last output of the command may still be in the pipe.
        char rest[kKeptOutput];
        boost::system::error_code error;
        state_->output.non_blocking(true, error);
        const std::size_t count = error ? 0 : state_->output.read_some(asio::buffer(rest), error);
        if (!error) state_->kept.append(rest, count);
        finish(fmt::format("exit status {}{}", code, excerpt(state_->kept, true)));
    }
    void kill() {
        if (pid_ == 0) return;
        static_cast<void>(runtime_.processes.signal_group(pid_, SIGKILL));
        runtime_.processes.forget(std::exchange(pid_, 0));
    }
    void finish(std::optional<std::string> error) {
        timer_.reset();
        if (const ProbeDone done = std::exchange(done_, {})) done(std::move(error));
    }

    const Runtime& runtime_;
    std::shared_ptr<State> state_;
    ProbeDone done_;
    int pid_ = 0;
    Timer timer_;
    Scope scope_;
};

}  // namespace

std::unique_ptr<Probe> start_probe(const Runtime& runtime, HttpClient& http, const Check& check,
                                   ProbeDone done) {
    if (check.http) return std::make_unique<HttpProbe>(runtime, http, check, std::move(done));
    if (check.tcp) return std::make_unique<TcpProbe>(runtime, check, std::move(done));
    return std::make_unique<ExecProbe>(runtime, check, std::move(done));
}

}  // namespace pgherd::supervisor
