#include "platform/charm/hook.h"

#include "platform/charm/reconcile.h"

namespace pgherd::charm {
namespace {

// Answers may lead to further questions, each of them once.
Result<Changes> decide(World& world) {
    PGHERD_TRY(Facts facts, world.gather());
    while (true) {
        Changes changes = reconcile(facts);
        if (changes.questions.empty()) return changes;
        for (const Question& question : changes.questions) PGHERD_CHECK(world.answer(question, facts));
    }
}

// After a failed delivery the cluster keeps its configuration, because the new one may name missing files.
void do_without_delivery(const Error& why, Changes& changes) {
    changes.configuration.clear();
    changes.removed_secrets.clear();
    if (changes.status.word != "blocked")
        changes.status = {"waiting", "cannot update the workload container: " + why.message};
    if (why.code == ErrorCode::timeout || why.code == ErrorCode::unavailable) changes.again = true;
}

}  // namespace

Status run_hook(World& world) {
    PGHERD_TRY(Changes changes, decide(world));
    if (changes.delivery)
        if (const auto done = world.deliver(*changes.delivery); !done) {
            world.note(done.error().message);
            do_without_delivery(done.error(), changes);
        }
    if (!changes.watch.empty())
        if (const auto done = world.watch(changes.watch); !done) world.note(done.error().message);
    if (!changes.configuration.empty())
        if (const auto done = world.configure(changes.configuration); !done) {
            world.note(done.error().message);
            changes.removed_secrets.clear();
            // Somebody else was changing it, or the agent has not read the password yet that it was just
            // given.
            if (done.error().code == ErrorCode::conflict || changes.delivery) changes.again = true;
        }
    if (changes.site_request) {
        const auto done = world.command(*changes.site_request);
        if (!done) world.note(done.error().message);
        if (done) changes.again = true;
    }
    if (changes.renews_link)
        if (const auto done = world.renew_link(); !done) world.note(done.error().message);
    for (const NewSecret& secret : changes.secrets) PGHERD_CHECK(world.add_secret(secret));
    for (const ChangedSecret& secret : changes.changed_secrets) PGHERD_CHECK(world.change_secret(secret));
    for (const std::string& id : changes.removed_secrets) PGHERD_CHECK(world.remove_secret(id));
    for (const Grant& grant : changes.grants) PGHERD_CHECK(world.grant(grant));
    for (const BagChange& change : changes.bags) PGHERD_CHECK(world.write(change));
    for (const std::string& text : changes.notes) world.note(text);
    PGHERD_CHECK(world.set_status(changes.status, changes.version));
    if (changes.again) world.look_again();
    return {};
}

}  // namespace pgherd::charm
