// replace: a member on this machine begins anew under its name, whatever state it is in. Its agent is
// stopped, its data directory is moved aside, and the agent clones the cluster when it is started again.
// `reinit` asks the agent instead, and so needs one that works and that accepts the directory as its own.
#include <algorithm>

#include <boost/json/array.hpp>

#include "cli/ctl/members_here.h"
#include "cli/ctl/verb.h"
#include "cluster/model/dispensable.h"
#include "lib/base/command_words.h"
#include "lib/base/files.h"
#include "platform/local/user.h"
#include "postgres/host/datadir.h"
#include "supervisor/client/client.h"

namespace pgherd::ctl {
namespace {

Status not_here(const Location& location, const std::vector<MemberHere>& here, const std::string& name) {
    if (!location.directory.empty() && !here.empty())
        return invalid(fmt::format("\"{}\" is not a member of the cluster in {}", name, location.directory));
    return invalid(
        fmt::format("the files of {0} are not on this machine. Run this command on its machine with -c and "
                    "its agent's configuration file, or re-clone it remotely with `pgherd ctl reinit {0}`. "
                    "If the machine is lost, start an empty member with the same name on another one",
                    join_command({name})));
}

class Replacement {
  public:
    Replacement(Context& context, MemberHere member)
        : context_(context),
          member_(std::move(member)),
          supervisor_(loop_, {.socket = member_.supervisor_socket, .patience = {}}) {}

    Status run() {
        PGHERD_TRY(const Loaded loaded, context_.remote.load());
        PGHERD_CHECK(check_dispensable(loaded.view, MemberName(member_.name)));
        if (!postgres::exists(member_.agent_file))
            return fail(
                fmt::format("{} is missing; run `pgherd down` and `pgherd up` to re-create it, and the "
                            "member will then clone the cluster",
                            member_.agent_file));
        const bool supervised = !member_.supervisor_socket.empty() && supervisor_.get("/v1/services");
        if (!supervised && loaded.view.member(MemberName(member_.name)))
            return fail(
                fmt::format("cannot stop the agent of {}: no supervisor is reachable; stop it, for example "
                            "with `systemctl stop pgherd`, and run this command again",
                            member_.name));
        PGHERD_CHECK(context_.confirm(
            "the replacement",
            "Move the data of {} to {}.failed, replacing any earlier copy, and re-clone the member?",
            member_.name, member_.data_dir));
        if (!supervised) {
            PGHERD_CHECK(move_data_aside());
            context_.say("Start the agent of {} now; it will clone the cluster", member_.name);
            return {};
        }
        // Ctrl-C must not leave the member stopped.
        context_.remote.catch_interrupts();
        context_.say("Stopping {}", member_.name);
        PGHERD_CHECK(tell_supervisor("stop"));
        const Result<Revision> moved = move_data_aside();
        const Status started = tell_supervisor("start");
        if (!moved) return std::unexpected(moved.error());
        PGHERD_CHECK(started);
        return await_streaming(*moved);
    }

  private:
    Status tell_supervisor(const std::string& action) {
        const auto failed = [&](const std::string& why) {
            return fail(fmt::format("cannot {} the agent of {}: {}", action, member_.name, why));
        };
        const auto answer = supervisor_.post(
            "/v1/services",
            JsonObject{{"action", action}, {"services", boost::json::array{Json(member_.agent_service())}}});
        if (!answer) return failed(answer.error().message);
        const auto change = supervisor_.wait_change(answer->change);
        const std::string why = change ? text_in(*change, "err") : change.error().message;
        return why.empty() ? Status{} : failed(why);
    }

    // Gives a revision of the store up to which all that it says of the member is about the former data.
    Result<Revision> move_data_aside() {
        PGHERD_TRY(const Loaded loaded, context_.remote.load());
        PGHERD_CHECK(check_dispensable(loaded.view, MemberName(member_.name)));
        const std::string& data = member_.data_dir;
        PGHERD_TRY(const local::User owner, local::owner_of(std::filesystem::path(data).parent_path()));
        const local::ActingAs acting(owner);
        PGHERD_CHECK(postgres::check_stopped(data));
        PGHERD_TRY(const bool there, is_there(data));
        PGHERD_TRY(const std::string interrupted, postgres::interrupted_operation(data));
        PGHERD_CHECK(postgres::move_aside(data));
        if (there && interrupted != "clone")
            context_.say("The old data is in {}.failed; delete it when you no longer need it", data);
        return loaded.view.revision;
    }

    // A clone may take any time. Only the seconds in which the member does nothing are limited.
    Status await_streaming(Revision former) {
        constexpr int kIdleLooks = 120;
        std::string told;
        for (int idle = 0; idle < kIdleLooks; context_.remote.sleep(std::chrono::milliseconds(500))) {
            if (context_.remote.interrupts() > 0)
                return fail(ErrorCode::cancelled,
                            fmt::format("{} is still cloning; see `pgherd ctl list`", member_.name));
            PGHERD_TRY(const Loaded loaded, context_.remote.load());
            const Record* record = loaded.record("members/" + member_.name);
            const Member* member =
                record && record->modified > former ? loaded.view.member(MemberName(member_.name)) : nullptr;
            if (member && member->running() && (member->streams() || member->tags.nostream)) {
                context_.say("{} was replaced and is following the leader", member_.name);
                return {};
            }
            const bool works =
                member && (member->state == MemberState::creating_replica ||
                           member->state == MemberState::starting || !member->replication_state.empty());
            if (works && std::exchange(told, to_string(member->state)) != to_string(member->state))
                context_.say("{} is {}", member_.name, told);
            if (!works) ++idle;
        }
        return fail(fmt::format("{} is not following the leader yet; see `pgherd ctl logs {}`", member_.name,
                                join_command({member_.name})));
    }

    Context& context_;
    MemberHere member_;
    EventLoop loop_;
    pebble::Client supervisor_;
};

Status replace_member(Location& location, Terminal& terminal, const std::vector<std::string>& names) {
    if (names.size() != 1) return invalid("specify one member to replace");
    const std::vector<MemberHere> here = members_here(location);
    const auto member = std::ranges::find(here, names.front(), &MemberHere::name);
    if (member == here.end()) return not_here(location, here, names.front());
    PGHERD_TRY(const auto remote, connect(location));
    Context context{*remote, terminal, location.scope};
    return Replacement(context, *member).run();
}

}  // namespace

void add_replace(CommandLine& line) {
    auto names = std::make_shared<std::vector<std::string>>();
    VerbLine verb = line.bare_verb(
        "replace", "Replace a broken member on this machine with a new clone\nIts data is moved aside.");
    verb.word("MEMBER", *names, "A member other than the leader");
    verb.yes();
    verb.examples(
        "  pgherd ctl replace member-2                       in a cluster of `pgherd up`\n"
        "  pgherd ctl -c /etc/pgherd/agent.yml replace db2   on the machine of db2\n");
    verb.runs_without_store([names](Location& location, Terminal& terminal) {
        return replace_member(location, terminal, *names);
    });
}

}  // namespace pgherd::ctl
