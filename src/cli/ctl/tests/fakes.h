// A cluster in memory, and a terminal that remembers what was printed.
#pragma once

#include <deque>
#include <functional>
#include <vector>

#include "cli/ctl/verb.h"
#include "cluster/patroni/records.h"

namespace pgherd::ctl {

class FakeTerminal final : public Terminal {
  public:
    void print(std::string_view text) override { printed += text; }
    void complain(std::string_view text) override { complaints += std::string(text) + "\n"; }
    bool interactive() const override { return somebody; }
    std::string read_line(std::string_view prompt, bool) override {
        asked += std::string(prompt) + "\n";
        if (answers.empty()) return "";
        std::string answer = answers.front();
        answers.pop_front();
        return answer;
    }
    void clear() override { ++screens; }
    bool has_screen() const override { return screen; }
    bool output_closed() const override { return screens >= closes_after; }

    bool somebody = false;
    bool screen = false;
    int screens = 0, closes_after = 1000;
    std::deque<std::string> answers;
    std::string printed, complaints, asked;
};

class FakeRemote final : public Remote {
  public:
    Result<Loaded> load() override {
        auto snapshot = std::make_shared<Snapshot>();
        snapshot->revision = revision;
        snapshot->records = records;
        std::map<std::string, StoredRecord> stored;
        for (const auto& [key, record] : records) stored[key] = {record.value, record.modified, record.lease};
        return Loaded{parse_cluster(revision, stored), snapshot};
    }
    Result<Revision> swap(Swap swap) override {
        auto found = records.find(swap.key);
        bool exists = found != records.end();
        const auto* expected = std::get_if<IfRevision>(&swap.expect);
        if ((std::holds_alternative<IfAbsent>(swap.expect) && exists) ||
            (expected && (!exists || found->second.modified != expected->modified)))
            return fail(ErrorCode::conflict, "the record has changed");
        if (swap.value)
            put(swap.key, *swap.value);
        else
            records.erase(swap.key);
        return revision;
    }
    Result<api::Reply> call(const Member& member, const api::Request& call) override {
        calls.push_back(member.name.text() + ": " + call.method + " " + call.path +
                        (call.body.empty() ? "" : " " + call.body));
        return answer(member, call);
    }
    void sleep(Duration) override {
        ++sleeps;
        slept();
    }
    void catch_interrupts() override {}
    int interrupts() const override { return interrupted; }
    int interrupted = 0;
    void wait_for_change(const ClusterView& view, Duration) override {
        waited_for.push_back(view.members.size());
    }

    void put(const std::string& key, const std::string& value) {
        revision = Revision(revision.value() + 1);
        records[key] = {value, revision, revision, LeaseId()};
    }
    void put_member(const std::string& name, const std::string& more) {
        put("members/" + name, R"({"api_url":"http://127.0.0.1:80/patroni",)" + more + "}");
    }

    Revision revision{1};
    std::map<std::string, Record> records;
    std::function<Result<api::Reply>(const Member&, const api::Request&)> answer =
        [](const Member&, const api::Request&) { return api::Reply{}; };
    std::vector<std::string> calls;
    int sleeps = 0;
    std::function<void()> slept = [] {};
    std::vector<std::size_t> waited_for;  // the number of members that might have told of a change
};

}  // namespace pgherd::ctl
