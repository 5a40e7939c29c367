// An established session as two streams of bytes. The relay copies them, and follows their framing.
//
// On request it holds the client back at the next point between transactions, where the session can be
// moved. It changes only what a move would otherwise falsify: the process ID in the session's own
// notifications, and the parameters that the new server reports. It does not let a commit look successful
// whose wait for the synchronous standbys was canceled.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "gateway/protocol/requests.h"

namespace pgherd::gateway {

class Relay {
  public:
    // Why nothing more may be relayed. The client has not been sent `notice`.
    struct Ending {
        enum class Cause : std::uint8_t { server, violation, canceled_commit, missing_state };
        Cause cause;
        Notice notice;
    };

    Relay() = default;
    Relay(const Relay&) = delete;
    Relay& operator=(const Relay&) = delete;

    // The session begins on this server process, or continues there.
    void attach(std::uint32_t process);
    // Tells the client of those that it does not know yet.
    void report(const Parameters& parameters, std::string& to_client);
    // A prepared statement did not survive a move. The session ends if the client misses it.
    void note_missing_statement(const std::string& name);
    // A cancel request is on its way to the server.
    void note_cancel() { canceled_ = !pipeline_.idle(); }

    // Leaves in `input` what is held back.
    void from_client(std::string_view& input, std::string& to_server);
    void from_server(std::string_view input, std::string& to_client);

    void hold(bool wanted);
    // Lets one more request through in spite of hold().
    void let_pass() { passes_ = true; }
    bool holds_client() const;

    // No request and no transaction is in progress.
    bool idle() const;
    // It cannot tell any more when the session is idle.
    bool lost_track() const { return pipeline_.lost(); }
    // An error can be sent to the client now without landing inside another message.
    bool can_interrupt() const { return withholds_ || server_.between_messages(); }
    // The client has inserted a row, and may be about to ask for currval(), which a move loses.
    bool has_inserted() const { return has_inserted_; }
    bool has_terminated() const { return has_terminated_; }  // the client has said goodbye
    bool has_listened() const { return has_listened_; }
    std::uint64_t rounds() const { return rounds_; }  // ReadyForQuery messages so far
    const std::optional<Ending>& ending() const { return ending_; }
    const UnnamedStatement& unnamed() const { return pipeline_.unnamed(); }
    const Parameters& parameters() const { return parameters_; }
    Clues& clues() { return clues_; }

  private:
    void examine(char type, std::string& message);
    void examine_error(const Notice& error);
    void examine_completion(std::string_view tag);
    void distrust_commit();

    Pipeline pipeline_;
    Clues clues_;
    RequestWatch requests_{pipeline_, clues_};
    Framer client_;
    Framer server_;
    std::string withheld_;  // a message of the server that is passed on only when it is whole
    bool withholds_ = false;
    Parameters parameters_;
    std::uint32_t first_process_ = 0;  // which the client knows
    std::uint32_t process_ = 0;
    std::uint64_t rounds_ = 0;
    bool in_transaction_ = false;
    bool holding_ = false;
    bool passes_ = false;
    bool canceled_ = false;
    bool has_inserted_ = false;
    bool has_listened_ = false;
    bool has_terminated_ = false;
    bool has_moved_ = false;
    bool statement_is_missing_ = false;
    std::optional<Ending> ending_;
};

}  // namespace pgherd::gateway
