// A libpq connection without blocking calls. The event loop watches the socket, and every call has a
// deadline.
//
// Host names are looked up here, as libpq would block. One query runs at a time. After a timeout ok() is
// false, and the connection is of no use.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <sys/types.h>

#include "lib/base/descriptor.h"
#include "lib/eventloop/async.h"
#include "postgres/sql/sqlstates.h"

typedef struct pg_conn PGconn;
typedef struct pg_result PGresult;

namespace pgherd::sql {

enum class Kind : std::uint8_t { text, integer, boolean };  // of a column; everything else is text

// Rows as text; NULL is an absent value.
struct Table {
    std::vector<std::string> columns;
    std::vector<std::vector<std::optional<std::string>>> rows;
    std::vector<Kind> kinds;  // of the columns

    // The value, or "" if it is NULL or there is none.
    std::string at(std::size_t row, std::string_view column) const;
};

using ConnectionParameters = std::map<std::string, std::string>;  // libpq keywords; empty values are left out

// Reads keywords ("host=a port=5432") or a URI. What the text leaves open is absent.
Result<ConnectionParameters> parse_connection_string(const std::string& text);

// An error as the server reported it. Both are empty if the connection broke or the time was up.
struct ServerError {
    std::string sqlstate;
    std::string text;  // as psql shows it, in several lines
};

// Whether the connection was refused because no line of pg_hba.conf lets the user in.
bool refused_by_hba(const Error& error);
// Whether it was refused by a server that starts, stops or recovers.
bool refused_for_now(const Error& error);
// Whether it was refused because all connections of its kind are in use.
bool refused_as_full(const Error& error);
// Whether it was refused by a server that serves others: it has no connection left, or does not accept the
// user, the password or the database. One that starts or stops refuses everybody.
bool refused_by_running_server(const Error& error);

class Connection {
  public:
    // Errors: denied (a wrong password), unavailable, timeout.
    static Async<std::unique_ptr<Connection>> open(ConnectionParameters parameters, Instant deadline);
    ~Connection();
    Connection(const Connection&) = delete;
    Connection& operator=(const Connection&) = delete;

    // Gives the result of the last statement. Errors: unavailable, timeout, failed (the server's message).
    Async<Table> query(std::string sql, Instant deadline);
    // The same for one statement with parameters, $1 and so on.
    Async<Table> query(std::string sql, std::vector<std::string> parameters, Instant deadline);
    // The same for one statement that is asked again and again. The server plans it only once in a session.
    Async<Table> query_prepared(std::string sql, Instant deadline);
    // What the server said about the latest query, if that has failed.
    const ServerError& server_error() const { return server_error_; }
    // Whether the server answers at all. It runs no statement for this, and no transaction.
    Async<void> ping(Instant deadline);
    bool ok() const { return ok_; }
    // Whether a WAL sender serves it. With replication=database such a one runs SQL, too.
    bool is_sender() const { return is_sender_; }
    // The number of the process that serves it, on the server's machine.
    pid_t session_process() const;
    // Until the server says something unasked, or has ended the session: then ok() is false. Also when it has
    // outlived its guard. No query may run meanwhile.
    asio::awaitable<void> wait_for_news();
    // From now on the kernel itself sends this signal to a process of the same user whenever the server says
    // something or ends the session. Nobody has to be woken up before that. If a server on this machine or
    // its guard dies, the signal is sent before any session has ended. 0 = to nobody any more.
    void signal_news(pid_t process, int signal);
    // The process that listens at the other end, if that is a Unix socket. 0 = not known.
    pid_t peer_process() const;
    // The process that serves this session, if that is one of this machine. 0 = it is not, or a Unix socket
    // leads there.
    pid_t server_process() const;
    // The password as the server stores it (SCRAM), so that no statement contains the password itself.
    Result<std::string> encrypt_password(const std::string& user, const std::string& password);

  private:
    friend class CopyRelay;
    friend class Pipeline;
    friend class ReplicationReader;
    friend class Wire;
    explicit Connection(PGconn* connection) : connection_(connection) {}
    Async<void> connect(Instant deadline);
    Async<void> send_all(Instant deadline);
    Async<void> await_result(Instant deadline);
    Async<Table> take_results(Instant deadline);
    Status begin_query();
    Status watch_socket(asio::any_io_executor executor);
    Error failure(std::string_view what) const;
    Error refusal(const PGresult* result);  // also sets server_error()
    void find_server_ends();

    PGconn* connection_;
    std::optional<asio::posix::stream_descriptor> socket_;
    bool knows_server_ends_ = false;
    Descriptor postmaster_end_;
    std::optional<asio::posix::stream_descriptor> guard_end_;
    std::vector<std::string> prepared_;  // the server knows each statement by its place here
    ServerError server_error_;
    bool ok_ = false;
    bool is_sender_ = false;
};

// "host='db 1' port='5432'", for an argument of a program or for primary_conninfo. No password may be in it.
std::string conninfo_text(const ConnectionParameters& parameters);

}  // namespace pgherd::sql
