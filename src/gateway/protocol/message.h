// Messages of PostgreSQL's frontend/backend protocol: reading their fields, building them, and errors.
#pragma once

#include <cstdint>
#include <expected>
#include <map>
#include <string>
#include <string_view>

namespace pgherd::gateway {

inline constexpr std::size_t kHeaderSize = 5;  // the type, and a length that counts itself

struct Message {
    char type = 0;
    std::string body;
};

// What the server has reported with ParameterStatus.
using Parameters = std::map<std::string, std::string, std::less<>>;

inline bool in_hot_standby(const Parameters& parameters) {
    const auto found = parameters.find("in_hot_standby");
    return found != parameters.end() && found->second == "on";
}

// Reads the fields of a body in order. Past its end, all values are zero or empty and ok() is false.
class Fields {
  public:
    explicit Fields(std::string_view body) : rest_(body) {}

    char byte() { return static_cast<char>(number(1)); }
    std::uint16_t int16() { return static_cast<std::uint16_t>(number(2)); }
    std::uint32_t int32() { return number(4); }
    std::string_view text();  // up to a NUL
    std::string_view bytes(std::size_t count);
    // A length and as many bytes, as in Bind and DataRow. NULL is read as empty.
    std::string_view value();

    std::string_view rest() const { return rest_; }
    bool ok() const { return ok_; }

  private:
    std::uint32_t number(std::size_t size);

    std::string_view rest_;
    bool ok_ = true;
};

class Body {
  public:
    Body& byte(char value) { return bytes({&value, 1}); }
    Body& int16(std::size_t value) { return number(value, 2); }
    Body& int32(std::size_t value) { return number(value, 4); }
    Body& text(std::string_view value) { return bytes(value).byte('\0'); }
    Body& bytes(std::string_view value);

    std::string message(char type) const;
    // The first packet of a connection has no type.
    std::string packet() const;

  private:
    Body& number(std::size_t value, int size);

    std::string bytes_;
};

// An ErrorResponse or a NoticeResponse.
struct Notice {
    std::string sqlstate;
    std::string message;
    std::string detail = {};
    std::string hint = {};
    std::string routine = {};  // the server's function that raised it
    bool fatal = true;
};
Notice read_notice(std::string_view body);
std::string fatal_error(const Notice& notice);

// A value, or the error that the client is to get.
template <class T>
using Outcome = std::expected<T, Notice>;

inline std::unexpected<Notice> refuse(std::string_view sqlstate, std::string message, std::string hint = {}) {
    return std::unexpected(
        Notice{.sqlstate = std::string(sqlstate), .message = std::move(message), .hint = std::move(hint)});
}

// Under their names in PostgreSQL's errcodes.txt.
namespace errcode {
inline constexpr std::string_view kConnectionFailure = "08006";
inline constexpr std::string_view kTransactionResolutionUnknown = "08007";
inline constexpr std::string_view kProtocolViolation = "08P01";
inline constexpr std::string_view kFeatureNotSupported = "0A000";
inline constexpr std::string_view kInvalidParameterValue = "22023";
inline constexpr std::string_view kInvalidSqlStatementName = "26000";
inline constexpr std::string_view kInvalidAuthorizationSpecification = "28000";
inline constexpr std::string_view kInvalidPassword = "28P01";
inline constexpr std::string_view kInsufficientPrivilege = "42501";
inline constexpr std::string_view kTooManyConnections = "53300";
inline constexpr std::string_view kObjectNotInPrerequisiteState = "55000";
inline constexpr std::string_view kLockNotAvailable = "55P03";
inline constexpr std::string_view kQueryCanceled = "57014";
inline constexpr std::string_view kAdminShutdown = "57P01";
inline constexpr std::string_view kCannotConnectNow = "57P03";
}  // namespace errcode

}  // namespace pgherd::gateway
